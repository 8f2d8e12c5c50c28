/**
 * Models as the AI SDK specifies them for those who provide them, versions 2, 3 and 4: the little of it that is looked at here. `ai` has
 * no types for all three, and whatever else a model takes or gives is passed on as it is.
 */

/** A part of what a model has answered: a text, a call of a tool, a file. */
export interface ContentPart {
  readonly type: string;
  readonly text?: string;
  readonly mediaType?: string;
  readonly providerMetadata?: unknown;
  readonly [key: string]: unknown;
}

/** Tokens of one call: versions 3 and 4 have objects where version 2 has numbers. */
export interface ModelUsage {
  readonly inputTokens?: number | { readonly total?: number | undefined } | undefined;
  readonly outputTokens?: number | { readonly total?: number | undefined } | undefined;
}

/** What a call of a model gives. */
export interface ModelAnswer {
  readonly content: readonly ContentPart[];
  readonly finishReason: unknown;
  readonly usage: ModelUsage;
  readonly warnings: readonly unknown[];
  readonly providerMetadata?: unknown;
  readonly response?: ResponseMetadata | undefined;
}

/** What the provider says of its response. */
export interface ResponseMetadata {
  readonly id?: string | undefined;
  readonly timestamp?: Date | undefined;
  readonly modelId?: string | undefined;
}

/** A part of a stream: its type, and what belongs to that. */
export interface StreamedPart {
  readonly type: string;
  readonly id?: string | undefined;
  readonly delta?: string | undefined;
  readonly providerMetadata?: unknown;
  readonly [key: string]: unknown;
}

/** One message of a prompt. */
export interface PromptMessage {
  readonly role: string;
  readonly content: string | readonly ContentPart[];
}

/** What a model is called with. */
export interface ModelCall {
  readonly prompt: readonly PromptMessage[];
  readonly tools?: readonly { readonly name: string }[] | undefined;
  readonly headers?: Readonly<Record<string, string | undefined>> | undefined;
  readonly abortSignal?: AbortSignal | undefined;
}

/** Patterns of the addresses that a provider loads by itself, by media type. */
export type SupportedUrls = Readonly<Record<string, readonly RegExp[]>>;

/** A model of any provider. */
export interface AnyModel {
  readonly specificationVersion: string;
  readonly modelId: string;
  readonly supportedUrls?: SupportedUrls | PromiseLike<SupportedUrls>;
  doGenerate(call: ModelCall): PromiseLike<ModelAnswer>;
  doStream(call: ModelCall): PromiseLike<{ readonly stream: ReadableStream<StreamedPart> }>;
}

/** Returns the fields that are neither undefined nor null. Providers use both for "not set". */
export function definedFields(fields: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && value !== null),
  );
}
