import { join } from "node:path";
import { ClusterMember } from "#/test/support/members/cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { killAtEnd } from "../members.ts";
import { SAMPLE_FLAGS } from "../sample-data.ts";
import { HERE } from "../sample.ts";

/**
 * Configures members whose folders and peer sockets are in the working directory. A sample stores the peer URLs, and a
 * stored port could be in use when a test opens it.
 */
export async function socketMembers(root: string, size: number, ...flags: string[]): Promise<readonly ClusterMember[]> {
  const initialCluster = (await freePorts(size)).map((port, index) => {
    const name = `m${String(index)}`;
    const peerUrl = `unix://${name}:0`;
    return { name, clientUrl: `http://127.0.0.1:${String(port)}`, peerUrl, listenPeerUrl: peerUrl };
  });
  const shared = { server: [join(root, "dist/bin/etcd")], initialCluster, flags: [...SAMPLE_FLAGS, ...flags] };
  return initialCluster.map((addresses) => {
    const member = ClusterMember.withEtcdFlags({ ...addresses, ...shared, folder: join(HERE, addresses.name) });
    killAtEnd(member);
    return member;
  });
}
