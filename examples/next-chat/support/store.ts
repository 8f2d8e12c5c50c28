/** Stands in for your database: a folder for each chat, and a file for each message. */
import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import type { UIMessage } from "ai";
import type { ChatStore } from "raftwork/ai";

const ROOT = "data/chats";
// Ids come from the browser, so they never become paths as they are.
const hex = (id: string) => Buffer.from(id).toString("hex");
const folderOf = (chatId: string) => `${ROOT}/${hex(chatId)}`;
const read = async (file: string): Promise<UIMessage> => JSON.parse(await readFile(file, "utf8"));

async function list(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch((error) => {
    if (error.code === "ENOENT") return [];
    throw error;
  });
  return names.sort().map((name) => `${folder}/${name}`);
}

/** A file's name starts with the time at which its message was first saved. */
async function fileOf(chatId: string, messageId: string): Promise<string> {
  const end = `-${hex(messageId)}.json`;
  const known = (await list(folderOf(chatId))).find((file) => file.endsWith(end));
  return known ?? `${folderOf(chatId)}/${Date.now()}${end}`;
}

export const store: ChatStore = {
  load: async (chatId) => Promise.all((await list(folderOf(chatId))).map(read)),
  delete: async (chatId, messageId) => rm(await fileOf(chatId, messageId), { force: true }),
  async save(chatId, message) {
    await mkdir(folderOf(chatId), { recursive: true });
    // Renamed when it is whole, so that a crash leaves no half of a message.
    const draft = `${ROOT}/.${randomUUID()}`;
    await writeFile(draft, JSON.stringify(message), { flush: true });
    await rename(draft, await fileOf(chatId, message.id));
  },
};

/** Returns the chats of a customer, each with its first question. */
export async function listChats(customer: string) {
  const prefix = folderOf(`${customer}/`);
  const chats = [];
  for (const folder of await list(ROOT)) {
    const [first] = folder.startsWith(prefix) ? await list(folder) : [];
    if (first === undefined) continue;
    const title = (await read(first)).parts.find((part) => part.type === "text")?.text;
    chats.push({ id: Buffer.from(folder.slice(prefix.length), "hex").toString(), title });
  }
  return chats;
}
