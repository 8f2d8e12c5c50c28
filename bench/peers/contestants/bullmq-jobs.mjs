/** BullMQ with its default options, which keep completed jobs, on a Redis of its own. */
import { Queue, Worker } from "bullmq";
import { pinned, startRedis } from "../servers.mjs";

function producerOf(queue) {
  return {
    add: (data) => queue.add("send", data),
    addBulk: (all) => queue.addBulk(all.map((data) => ({ name: "send", data }))),
  };
}

export function connectProducer({ address }) {
  return producerOf(new Queue("jobs", { connection: { path: address } }));
}

export async function startWorker({ directory }, { work, concurrency }) {
  const { path, version } = await startRedis(directory);
  const connection = { path };
  const queue = new Queue("jobs", { connection });
  await new Worker("jobs", ({ data }) => work(data), { connection, concurrency }).waitUntilReady();
  return {
    ...producerOf(queue),
    title: `BullMQ ${pinned.bullmq}, Redis ${version}`,
    address: path,
    pause: () => queue.pause(),
    countOpen: () => queue.getJobCountByTypes("waiting", "active"),
    countCompleted: () => queue.getCompletedCount(),
  };
}
