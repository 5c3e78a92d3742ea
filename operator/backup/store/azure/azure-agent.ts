import type { Agent, ClientRequest } from "node:http";
import { storeAgents, type StoreNetwork } from "../store-agents.ts";

const IDLE_TIMEOUT_MS = 30_000;

/** The network settings for connections to Azure. */
export interface AzureNetwork extends StoreNetwork {
  readonly idleTimeoutMs?: number | undefined;
}

/** The method of an HTTP agent that Node calls for every request. */
interface RequestQueue {
  addRequest(request: ClientRequest, ...options: readonly unknown[]): void;
}

/**
 * Creates an HTTP agent for `url`. The agent fails a request whose connection is idle for too long, because the Azure
 * SDK has no such timeout.
 */
export function azureAgent(url: string, network: AzureNetwork): Agent {
  const { idleTimeoutMs = IDLE_TIMEOUT_MS } = network;
  const { httpAgent, httpsAgent } = storeAgents(network, idleTimeoutMs);
  const agent = (url.startsWith("http:") ? httpAgent : httpsAgent) as Agent & RequestQueue;
  const addRequest = agent.addRequest.bind(agent);
  agent.addRequest = (request, ...options) => {
    request.once("timeout", () => {
      const error = new Error(`the connection was idle for ${String(idleTimeoutMs)} ms`);
      request.destroy(Object.assign(error, { code: "ETIMEDOUT" }));
    });
    addRequest(request, ...options);
  };
  return agent;
}
