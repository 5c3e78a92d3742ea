import { ConnectTimeoutError } from "../../client/calls.ts";
import { Client, Code, RpcError, type ClientOptions } from "../../client/client.ts";
import { CompactedError } from "../../client/compacted-error.ts";
import { isImpairedRefusal } from "../../client/retry.ts";
import { WatchRefusedError } from "../../client/watch-refused-error.ts";
import { CommandError, ExitCode } from "../command-error.ts";

/** The timeout for checking whether an endpoint has a leader. The check runs after a request has timed out. */
const DIAGNOSIS_TIMEOUT_MS = 1000;

const NO_LEADER_MESSAGE =
  "the cluster has no leader. Start enough members for a quorum, or check the network between them.";

/** Matches the system's error codes, which gRPC reports only in its message. */
const CONNECTION_REFUSED = /ECONNREFUSED|ENOENT/;

/**
 * Maps patterns in gRPC's error messages to explanations. The first match wins, and `$&` stands for the matched text.
 */
const ERROR_EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [CONNECTION_REFUSED, "connection refused. Check that the member is running, and check --endpoints."],
  [/ENOTFOUND|Name resolution failed/, "the host name does not resolve. Check --endpoints."],
  [/EHOSTUNREACH|ENETUNREACH|ETIMEDOUT/, "the host is unreachable. Check --endpoints and the network."],
  [
    /certificate required|bad certificate|unknown ca/,
    "the member refused the connection ($&). Pass a client certificate that the cluster trusts with --cert and --key.",
  ],
  [
    /unable to verify|self.signed|unable to get/,
    "the member's certificate has an unknown issuer. Pass the cluster's CA with --cacert.",
  ],
  [
    /certificate has expired|certificate is not yet valid/,
    "$&. Check the member's certificate and this machine's clock.",
  ],
  [
    /does not match certificate's altnames/,
    "the member's certificate does not name this host. Use one of its names in --endpoints.",
  ],
  [/etcdserver: user name is empty/, "$&. Log in with --user."],
  [
    /No connection established|Failed to connect/,
    "the connection failed. Check --endpoints, and whether the cluster expects TLS (https://, --cacert, --cert, --key).",
  ],
  [/Connection dropped|ECONNRESET|RST_STREAM/, "the connection was lost. Check that the member is running."],
];

/**
 * Creates a client, passes it to `use`, and then closes it. A failed request becomes a CommandError with a one-line
 * message. For common failures, the message explains the cause and the remedy.
 */
export async function withClient<T>(options: ClientOptions, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client(options);
  try {
    return await use(client);
  } catch (error) {
    if (!(error instanceof RpcError || error instanceof WatchRefusedError || error instanceof CompactedError))
      throw error;
    const isUnavailable =
      error instanceof RpcError && (error.code === Code.UNAVAILABLE || error.code === Code.DEADLINE_EXCEEDED);
    const cause =
      isTimeout(error) || isImpairedRefusal(error) ? await diagnoseTimeout(options, error) : explainFailure(error);
    throw new CommandError(isUnavailable ? `${options.endpoints.join(",")}: ${cause}` : cause, ExitCode.error, {
      cause: error,
    });
  } finally {
    client.close();
  }
}

/** Checks whether a command failed because a request timed out. A write may then still take effect. */
export function isTimeout(error: unknown): boolean {
  if (error instanceof CommandError) return isTimeout(error.cause);
  return (
    error instanceof RpcError && (error.code === Code.DEADLINE_EXCEEDED || error.message.includes("request timed out"))
  );
}

/** Checks whether a command failed because nothing listens at its endpoint. */
export function isConnectionRefused({ cause }: CommandError): boolean {
  return cause instanceof RpcError && cause.code === Code.UNAVAILABLE && CONNECTION_REFUSED.test(cause.message);
}

function explainFailure(error: Error): string {
  if (error instanceof ConnectTimeoutError)
    return "the connection was not accepted in time. Check --endpoints and the network.";
  const { message } = error;
  for (const [pattern, cause] of ERROR_EXPLANATIONS) {
    const [matched] = pattern.exec(message) ?? [];
    if (matched !== undefined) return cause.replace("$&", matched);
  }
  return message;
}

/**
 * Queries the members to explain a timeout, because the timeout error does not state a cause. The queries are
 * unauthenticated, because logging in requires a leader.
 */
async function diagnoseTimeout({ endpoints, tls }: ClientOptions, failure: Error): Promise<string> {
  const hasLeader = async (endpoint: string): Promise<boolean | undefined> => {
    const client = new Client({ endpoints: [endpoint], ...(tls && { tls }) });
    // With this metadata, a member without a leader rejects the call before it authenticates the caller.
    const options = { timeoutMs: DIAGNOSIS_TIMEOUT_MS, metadata: { hasleader: "true" } };
    try {
      await client.maintenance.status({}, options);
      return true;
    } catch (error) {
      const { message } = error as Error;
      return message.startsWith("etcdserver:") ? message !== "etcdserver: no leader" : undefined;
    } finally {
      client.close();
    }
  };
  const results = await Promise.all(endpoints.map(hasLeader));
  if (isImpairedRefusal(failure))
    return results.includes(false) && !results.includes(true) ? NO_LEADER_MESSAGE : failure.message;
  if (results.includes(true)) return "the request timed out. Check the members' load, or raise --command-timeout.";
  if (results.includes(false)) return NO_LEADER_MESSAGE;
  return "no member responded in time. Check --endpoints and the network, or raise --command-timeout.";
}
