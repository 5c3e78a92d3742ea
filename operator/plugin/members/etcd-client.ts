import type { Client } from "../../../server/client/client.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { clientHost } from "../../types/names.ts";
import type { Session } from "../session.ts";
import { clientAccess, type AccessFlags } from "./client-access.ts";

/** Creates a client for the cluster. `cleanUp` closes it and its port-forwards. */
export async function etcdClient(
  session: Session,
  cluster: EtcdCluster,
  flags: AccessFlags,
  cleanUp: DisposableStack,
): Promise<Client> {
  // Load the client on demand, because most commands need no gRPC.
  const { maintenanceClient } = await import("../../etcd/maintenance-client.ts");
  const { endpoints, certificate } = cleanUp.use(await clientAccess(session, cluster, flags));
  const tls = certificate && { ...certificate, serverName: clientHost(cluster.metadata) };
  return cleanUp.adopt(maintenanceClient({ endpoints, ...(tls && { tls }) }), (client) => client.close());
}
