/** Reads the containers that the files of deploy/ describe, as Kubernetes and Compose would. */
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { parse, parseAllDocuments } from "yaml";

export const DEPLOY = fileURLToPath(new URL("../../../../deploy", import.meta.url));
/** The DNS domain of the services in the namespace `default`. */
export const DOMAIN = "default.svc.cluster.local";

const CLUSTER_SECRET = "0123456789abcdef0123456789abcdef";

/** A volume outlives its container, an emptyDir does not, and a secret is the tokens file. */
export type Mount = { readonly path: string } & (
  | { readonly type: "volume" | "emptyDir" }
  | { readonly type: "secret"; readonly file: string }
);

/** One container. Where a field is undefined, the image decides. */
export interface ContainerSpec {
  readonly name: string;
  /** The names that resolve to its address. */
  readonly hostNames: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly command?: readonly string[] | undefined;
  readonly user?: number | undefined;
  /** The group that owns its volumes. Without one, they have the owner of the image's directory. */
  readonly fsGroup?: number | undefined;
  readonly isReadOnly: boolean;
  readonly mounts: readonly Mount[];
  /** The port and path of each probe, such as `7480/ready`. */
  readonly probes: readonly string[];
}

type Labels = Readonly<Record<string, string>>;
type Probe = { readonly httpGet: { readonly path: string; readonly port: string } };

interface Pod {
  readonly securityContext: { readonly runAsUser?: number; readonly fsGroup?: number };
  readonly volumes?: ReadonlyArray<{ name: string; secret?: object }>;
  readonly containers: readonly [
    Record<"startupProbe" | "livenessProbe" | "readinessProbe", Probe> & {
      command?: string[];
      securityContext: { readOnlyRootFilesystem?: boolean };
      env: Array<{ name: string; value?: string; valueFrom?: { secretKeyRef?: { name: string } } }>;
      ports: Array<{ name: string; containerPort: number }>;
      volumeMounts: Array<{ name: string; mountPath: string }>;
    },
  ];
}

/** The fields of a Service, a StatefulSet and a Deployment. */
interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Labels;
    readonly serviceName?: string;
    readonly replicas: number;
    readonly template: { readonly metadata: { readonly labels: Labels }; readonly spec: Pod };
  };
}

/** Returns the pods of a manifest. The Secret raftwork-database has `databaseUrl`. */
export function podsOf(file: string, databaseUrl = ""): ContainerSpec[] {
  const resources = parseAllDocuments(readFileSync(join(DEPLOY, file), "utf8")).map(
    (document) => document.toJS() as Resource,
  );
  const [workload] = resources.filter(({ kind }) => /^(StatefulSet|Deployment)$/.test(kind));
  const { replicas, serviceName, template } = workload.spec;
  const services = resources.filter(({ kind }) => kind === "Service");
  // Only then does a service's name resolve to the address of each of its pods.
  for (const { spec } of services) {
    expect(spec).toMatchObject({ clusterIP: "None", publishNotReadyAddresses: true });
    expect(template.metadata.labels).toMatchObject(spec.selector);
  }
  return Array.from({ length: replicas }, (_, at) => {
    const name = `${workload.metadata.name}-${at}`;
    const hostNames = services
      .map(({ metadata }) => metadata.name)
      .flatMap((service) => (service === serviceName ? [service, `${name}.${service}`] : [service]))
      .map((host) => `${host}.${DOMAIN}`);
    return { name, hostNames, ...containerOf(template.spec, { name, databaseUrl }) };
  });
}

function containerOf(
  { securityContext, volumes = [], containers: [container] }: Pod,
  { name: podName, databaseUrl }: { name: string; databaseUrl: string },
): Omit<ContainerSpec, "name" | "hostNames"> {
  const secrets: Labels = { "raftwork-database": databaseUrl, "raftwork-cluster": CLUSTER_SECRET };
  const env = container.env.map(({ name, value, valueFrom: { secretKeyRef } = {} }) => {
    return [name, value ?? (secretKeyRef ? secrets[secretKeyRef.name] : podName)] as const;
  });
  const mounts = container.volumeMounts.map(({ name, mountPath: path }): Mount => {
    const volume = volumes.find((one) => one.name === name);
    // `kubectl create secret --from-file` names the key after the file.
    if (volume?.secret) return { type: "secret", path, file: "tokens.yaml" };
    return { type: volume ? "emptyDir" : "volume", path };
  });
  const probes = [container.startupProbe, container.livenessProbe, container.readinessProbe].map(
    ({ httpGet: { port, path } }) =>
      `${container.ports.find(({ name }) => name === port)?.containerPort}${path}`,
  );
  return {
    env: Object.fromEntries(env),
    command: container.command,
    user: securityContext.runAsUser,
    fsGroup: securityContext.fsGroup,
    isReadOnly: container.securityContext.readOnlyRootFilesystem === true,
    mounts,
    probes,
  };
}

/** Returns the services of compose.yaml. They have no health check, so the test probes /ready. */
export function composeServices(): ContainerSpec[] {
  const text = readFileSync(join(DEPLOY, "compose.yaml"), "utf8");
  const filled = text.replace(/\$\{CLUSTER_SECRET:\?.*\}/, CLUSTER_SECRET);
  const { services } = parse(filled, { merge: true }) as {
    services: Record<string, { environment: Labels; volumes: string[]; secrets?: string[] }>;
  };
  return Object.entries(services).map(([name, { environment, volumes, secrets = [] }]) => ({
    name,
    hostNames: [name],
    env: environment,
    isReadOnly: false,
    mounts: [
      ...volumes.map((one): Mount => ({ type: "volume", path: one.split(":")[1] })),
      ...secrets.map((file): Mount => ({ type: "secret", path: "/run/secrets", file })),
    ],
    probes: ["7480/ready"],
  }));
}

/** Returns a container with the variables and the files of raftwork.service. */
export function systemdService(): ContainerSpec {
  const unit = readFileSync(join(DEPLOY, "raftwork.service"), "utf8").replaceAll("%S", "/var/lib");
  const valuesOf = (key: string): string[] =>
    [...unit.matchAll(new RegExp(`^${key}=(.*)`, "gm"))].flatMap(([, value]) => value.split(" "));
  const [program, ...args] = valuesOf("ExecStart");
  // Without the variables of the image. Its working directory stands in for that of the unit.
  const env = ["/usr/bin/env", "-i", "PATH=/usr/local/bin", ...valuesOf("Environment")];
  return {
    name: "service",
    hostNames: [],
    env: {},
    command: [...env, relative(valuesOf("WorkingDirectory")[0], program), ...args],
    // DynamicUser gives the service a read-only system, and a state directory that it owns.
    fsGroup: 1000,
    isReadOnly: true,
    mounts: [
      { type: "volume", path: `/var/lib/${valuesOf("StateDirectory")[0]}` },
      { type: "secret", path: "/etc/raftwork", file: "tokens.yaml" },
    ],
    probes: ["7480/ready"],
  };
}
