# A node that runs the workflows of one module. Build it beside your package.json, which names raftwork as a dependency.
FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /app
# *.tgz is for a package that was installed from a file (npm install ./raftwork-0.8.0.tgz): keep the file beside package.json.
# This image has no git. For a dependency on a git repository, make such a file with `npm pack`, or install git before `npm ci`:
#   RUN apt-get update && apt-get install -y --no-install-recommends git ca-certificates
COPY package.json package-lock.json *.tgz ./
RUN npm ci --omit=dev
COPY workflows.mjs ./
# Docker gives a new volume the owner of the directory that it covers: the process is no root.
RUN mkdir /data && chown 1000 /data
# The user `node`, by its number: Kubernetes cannot verify runAsNonRoot for a name.
USER 1000
# No VOLUME: Docker would then hide a forgotten -v behind a volume that the next container does not get.
ENV RAFTWORK_DATA_DIR=/data
# Without RAFTWORK_SERVER_AUTH_TOKENS_FILE, the server answers only the probes.
ENV RAFTWORK_SERVER_AUTH_ANONYMOUS=none
EXPOSE 7400
# As a list: a shell in between would get SIGTERM in place of the node.
CMD ["node_modules/.bin/raftwork", "start", "workflows.mjs"]
