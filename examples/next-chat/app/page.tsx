import { redirect } from "next/navigation";
import { connection } from "next/server";

export default async function NewChat() {
  await connection(); // a new id for each request, not one at build time
  redirect(`/chat/${Date.now().toString(36)}`);
}
