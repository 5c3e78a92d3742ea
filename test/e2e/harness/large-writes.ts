import { Client } from "#/server/client/client.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";

export const MEBIBYTE = 2 ** 20;
export const VALUE = Buffer.alloc(MEBIBYTE / 4, 7);
export const PLAINTEXT_SPEC = { replicas: 3, tls: { mode: "Disabled" } } as const;

export async function withClient(cluster: ClusterUnderTest, use: (client: Client) => Promise<void>): Promise<void> {
  const client = new Client({ endpoints: [`http://${(await cluster.pod(0)).status?.podIP ?? ""}:2379`] });
  try {
    await use(client);
  } finally {
    client.close();
  }
}

export const put = (client: Client, key: string) => client.kv.put({ key: Buffer.from(key), value: VALUE });
