import { join } from "node:path";
import { ClusterMember } from "../../../support/members/cluster.ts";
import { freePorts } from "../../../support/network/free-ports.ts";
import { killAtEnd } from "../members.ts";
import { SAMPLE_FLAGS } from "../sample-data.ts";
import { HERE } from "../sample.ts";

/**
 * Configures members whose folders and peer sockets are in the working directory. A sample stores the peer URLs, and a
 * stored port could be in use when a test opens it.
 */
export async function socketMembers(root: string, size: number, ...flags: string[]): Promise<readonly ClusterMember[]> {
  const sites = (await freePorts(size)).map((port, index) => {
    const name = `m${String(index)}`;
    return {
      name,
      folder: join(HERE, name),
      clientUrl: `http://127.0.0.1:${String(port)}`,
      peerUrl: `unix://${name}:0`,
    };
  });
  return sites.map((site) => {
    const command = [
      join(root, "dist/bin/etcd"),
      `--name=${site.name}`,
      `--data-dir=${join(site.folder, "data")}`,
      `--listen-client-urls=${site.clientUrl}`,
      `--advertise-client-urls=${site.clientUrl}`,
      `--listen-peer-urls=${site.peerUrl}`,
      `--initial-advertise-peer-urls=${site.peerUrl}`,
      `--initial-cluster=${sites.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")}`,
      ...SAMPLE_FLAGS,
      ...flags,
    ];
    const member = new ClusterMember({ ...site, listenPeerUrl: site.peerUrl, command });
    killAtEnd(member);
    return member;
  });
}

/** Starts members together, and waits until they are ready. */
export async function startAll(members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
}
