import { create, fromBinary, toBinary, toJson, type DescMessage } from "@bufbuild/protobuf";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { Auth } from "#/server/lib/proto/gen/rpc_pb.js";
import { rawExchange } from "#/test/support/clients/raw-exchange.ts";
import { pathOf, type BadCall } from "./bad-call.ts";
import { BAD_CALLS } from "./bad-calls.ts";

/** The result of a call, with server-specific values masked: IDs, terms, sizes, hashes and tokens. */
export interface BadCallResult {
  readonly call: string;
  readonly code: number;
  readonly message: string;
  readonly responses: readonly unknown[];
}

const SERVER_SPECIFIC_FIELDS = new Set(
  "clusterId memberId raftTerm token hash raftIndex raftAppliedIndex dbSize dbSizeInUse leader blob remainingBytes ID name peerURLs".split(
    " ",
  ),
);
/** The nesting limit for decoding. It is high because a transaction's response is nested as deeply as its request. */
const RECURSION_LIMIT = 1000;
const PASSWORDS = { root: "r", user: "u" } as const;

/** Makes the calls in order against a new server. `calls` defaults to `BAD_CALLS`. */
export async function runBadCalls(endpoint: string, calls = BAD_CALLS): Promise<readonly BadCallResult[]> {
  const client = new Client(new URL(endpoint).host, credentials.createInsecure(), {
    "grpc.max_send_message_length": -1,
    "grpc.enable_retries": 0,
  });
  const results: BadCallResult[] = [];
  for (const call of calls) results.push(await runCall(client, call));
  client.close();
  return results;
}

async function runCall(client: Client, call: BadCall): Promise<BadCallResult> {
  const { code, details, messages } = await rawExchange(client, call, await buildMetadata(client, call));
  const { output } = call;
  return {
    call: call.text,
    code,
    message: code === 0 ? "" : call.isMessageIgnored ? "own words" : maskIds(details),
    responses: output ? messages.map((bytes) => toComparableJson(output, bytes)) : [],
  };
}

/**
 * Masks the IDs in an error message, because they are server-specific. Sizes are kept, because they come from the
 * client's request.
 */
function maskIds(details: string): string {
  return details.replaceAll(/\b[0-9a-f]{15,16}\b/g, "ID");
}

async function buildMetadata(client: Client, { metadata = {}, as }: BadCall): Promise<Metadata> {
  const result = new Metadata();
  for (const [key, value] of Object.entries(metadata)) result.set(key, value);
  if (as) result.set("token", await logIn(client, as));
  return result;
}

/** Returns a new token for each call, because a permission change invalidates earlier tokens. */
async function logIn(client: Client, name: keyof typeof PASSWORDS): Promise<string> {
  const { authenticate } = Auth.method;
  const request = toBinary(authenticate.input, create(authenticate.input, { name, password: PASSWORDS[name] }));
  const call: BadCall = { text: "", path: pathOf(authenticate), requests: [request], output: authenticate.output };
  const { messages, details } = await rawExchange(client, call);
  const [response] = messages;
  if (!response) throw new Error(`${name} cannot log in: ${details}`);
  return fromBinary(authenticate.output, response).token;
}

function toComparableJson(output: DescMessage, bytes: Uint8Array): unknown {
  const json = toJson(output, fromBinary(output, bytes, { recursionLimit: RECURSION_LIMIT }));
  // Members are sorted by ID, so their order differs between servers.
  if (typeof json === "object" && json !== null && "members" in json) delete json["members"];
  return JSON.parse(
    JSON.stringify(json, (key, value: unknown) => (SERVER_SPECIFIC_FIELDS.has(key) && value !== "7" ? "own" : value)),
  ) as unknown;
}
