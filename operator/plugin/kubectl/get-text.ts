import { AgentPool } from "../../kube/agent-pool.ts";
import type { Connection } from "../../kube/connection.ts";
import { openExchange, readBody } from "../../kube/http-exchange.ts";

/** An undecoded response from the API server. */
export interface TextResponse {
  readonly status: number;
  readonly text: string;
}

/** Sends one GET request, without retries. It has no timeout other than `signal`. */
export async function getText(connection: Connection, path: string, signal: AbortSignal): Promise<TextResponse> {
  const url = new URL(connection.server.replace(/\/$/, "") + path);
  const credentials = await connection.credentials();
  const agents = new AgentPool(url);
  try {
    const agent = agents.agentFor(credentials, "call");
    const { headers } = credentials;
    const response = await openExchange({ method: "GET", url, headers, body: undefined, agent, signal });
    return { status: response.statusCode ?? 0, text: await readBody(response) };
  } finally {
    agents.close();
  }
}
