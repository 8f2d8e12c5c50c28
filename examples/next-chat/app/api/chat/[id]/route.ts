import { currentCustomer } from "../../../../support/login";
import { chatOf } from "../../../../support/runtime";

type Context = { params: Promise<{ id: string }> };
const chat = async ({ params }: Context) => chatOf(await currentCustomer(), (await params).id);

/** A question, or the decision on a refund. */
export async function POST(request: Request, context: Context) {
  return (await chat(context)).send(await request.json().catch(() => null));
}

/** The current answer from its start, after a reload or a lost connection. */
export async function GET(_request: Request, context: Context) {
  return (await chat(context)).resume();
}

/** The Stop button. */
export async function DELETE(_request: Request, context: Context) {
  return (await chat(context)).stop();
}
