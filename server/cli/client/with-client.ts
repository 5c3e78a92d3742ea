import { Client, Code, RpcError, type ClientOptions } from "../../client/client.ts";
import { CompactedError } from "../../client/compacted-error.ts";
import { WatchRefusedError } from "../../client/watch-refused-error.ts";
import { CommandError, ExitCode } from "../command-error.ts";

/** The remedy for a failure, by a part of its text. The first match counts. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /ECONNREFUSED|ENOTFOUND|Name resolution failed/,
    'Name a running cluster with --endpoints, or start one with "kvorum dev".',
  ],
  [
    /certificate required|bad certificate|unknown ca/,
    "Pass a client certificate that the cluster trusts with --cert and --key.",
  ],
  [/unable to verify|self.signed|unable to get/, "Pass the cluster's CA with --cacert."],
  [/user name is empty/, "Log in with --user."],
  [
    /No connection established/,
    "Check --endpoints, and whether the cluster expects TLS (https://, --cacert, --cert, --key).",
  ],
];

/** Runs requests on a client and closes it. A failed request becomes a CommandError with the cause and the remedy. */
export async function withClient<T>(options: ClientOptions, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client(options);
  try {
    return await use(client);
  } catch (error) {
    if (!(error instanceof RpcError || error instanceof WatchRefusedError || error instanceof CompactedError))
      throw error;
    const isAway =
      error instanceof RpcError && (error.code === Code.UNAVAILABLE || error.code === Code.DEADLINE_EXCEEDED);
    const cause = error.message.replace(/Resolution note:\s*$/, "").trim();
    const remedy = REMEDIES.find(([pattern]) => pattern.test(cause))?.[1];
    const lines = [
      isAway ? `${options.endpoints.join(",")}: ${cause}` : cause,
      ...(remedy === undefined ? [] : [remedy]),
    ];
    throw new CommandError(lines.join("\n"), ExitCode.error, { cause: error });
  } finally {
    client.close();
  }
}
