/**
 * A stand-in for a broker or a change feed, for source.ts. `GET /?after=N` streams the messages
 * after number N, one JSON line each. It prints its URL.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

const server = createServer((request, response) => {
  let number = Number(new URL(request.url ?? "/", "http://feed").searchParams.get("after"));
  const timer = setInterval(() => {
    number += 1;
    response.write(`${JSON.stringify({ number, text: `message ${number}` })}\n`);
  }, 50);
  response.on("close", () => clearInterval(timer));
});
server.listen(0, "127.0.0.1", () => {
  console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
});
