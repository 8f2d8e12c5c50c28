/** Reads node addresses from a Kubernetes EndpointSlice. Loaded only by a node that uses Kubernetes discovery. */
import * as v from "valibot";
import { formatAddress } from "../../transport/address.ts";
import type { Candidate } from "./source.ts";

/** The fields that discovery uses. The controller writes `null` for an empty list, so every optional field may be null. */
const EndpointSlice = v.object({
  ports: v.nullish(
    v.array(v.object({ name: v.nullish(v.string()), port: v.nullish(v.number()) })),
    [],
  ),
  endpoints: v.nullish(
    v.array(
      v.object({
        addresses: v.nullish(v.array(v.string()), []),
        hostname: v.nullish(v.string()),
        conditions: v.nullish(v.object({ terminating: v.nullish(v.boolean()) })),
      }),
    ),
    [],
  ),
});

/**
 * Returns the endpoints of a slice that are not terminating, with the port named `portName` or the slice's only port.
 *
 * @throws {v.ValiError} if `slice` is not an EndpointSlice.
 */
export function candidatesOf(slice: unknown, portName: string): Candidate[] {
  const { ports, endpoints } = v.parse(EndpointSlice, slice);
  const port = (ports.length === 1 ? ports[0] : ports.find(({ name }) => name === portName))?.port;
  if (typeof port !== "number") return [];
  return endpoints.flatMap(({ addresses: [host], hostname, conditions }) => {
    if (host === undefined || conditions?.terminating === true) return [];
    const address = formatAddress({ host, port });
    return [typeof hostname === "string" ? { address, nodeId: hostname } : { address }];
  });
}
