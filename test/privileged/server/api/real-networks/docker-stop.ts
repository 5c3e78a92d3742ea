import { setTimeout as sleep } from "node:timers/promises";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { Crowd } from "./crowd.ts";

const CONNECTIONS = 1500;
const DOCKER_GRACE_MS = 10_000;

/** etcd drains every connection when its stop begins. Docker's kill must find none that Kvorum has not drained. */
export async function checkDockerStop(verdicts: Verdicts, binary: ServerBinary): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.adopt(await Cluster.create({ binary, size: 3 }), (created) => created.destroy());
  await cluster.start();
  const leader = await agreedLeader(cluster.members);
  const crowd = stack.use(await Crowd.connect(leader.clientUrl, CONNECTIONS));
  const stopped = leader.stop(DOCKER_GRACE_MS);
  // A call that began just before the last GOAWAY needs time to finish.
  await sleep(DOCKER_GRACE_MS - 1000);
  const { drained } = crowd;
  await stopped;
  verdicts.check(drained === CONNECTIONS, `${drained} of ${CONNECTIONS} connections are drained 1 s before the kill`);
}
