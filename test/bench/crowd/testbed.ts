import { must } from "#/server/lib/base/assert.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { DriverSession } from "../shared/driver-session.ts";
import type { DriverFlags, Figures } from "../shared/driver.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";
import { waitUntilIdle, type IdleWait } from "../shared/settle.ts";
import { VALUE_BYTES } from "./sizes.ts";

const QUOTA_BYTES = 8 * 1024 ** 3;
const BEFORE_MEASUREMENT: IdleWait = { windowMs: 300, timeoutMs: 6000 };

/** Three running members under mutual TLS, in the roles that they had at the start. */
export interface Testbed {
  readonly members: readonly ClusterMember[];
  readonly leader: ClusterMember;
  readonly follower: ClusterMember;
  readonly otherFollower: ClusterMember;
  /** Starts a step of the driver whose clients use these members. */
  readonly startDriver: (step: string, members: readonly ClusterMember[], flags: DriverFlags) => DriverSession;
  /** Waits a few seconds at most for the members to finish their background work. */
  readonly settle: () => Promise<unknown>;
}

/** Starts a cluster. `cleanUp` removes it, and stops its drivers. */
export async function startTestbed(
  server: Contender,
  driverProgram: string,
  cleanUp: AsyncDisposableStack,
): Promise<Testbed> {
  const tls = await issueCertificate(scratchFolder(cleanUp));
  const { members } = await startCluster(server, { size: 3, quotaBytes: QUOTA_BYTES, tls }, cleanUp);
  const leader = await agreedLeader(members);
  const [follower, otherFollower] = members.filter((member) => member !== leader);
  const commonFlags = { ...driverTlsFlags(tls), "value-bytes": VALUE_BYTES };
  const settle = (): Promise<unknown> => waitUntilIdle(members, BEFORE_MEASUREMENT);
  await settle();
  return {
    members,
    leader,
    follower: must(follower),
    otherFollower: must(otherFollower),
    startDriver: (step, targets, flags) =>
      cleanUp.use(new DriverSession(driverProgram, step, { endpoint: endpoints(targets), ...commonFlags, ...flags })),
    settle,
  };
}

/** Returns the members' client URLs in the driver's format. */
export function endpoints(members: readonly ClusterMember[]): string {
  return members.map(({ clientUrl }) => clientUrl).join(",");
}

/** Runs a task, and adds the longest wait and the failed calls of a bystander during it. */
export async function besideBystander(bystander: DriverSession, task: () => Promise<Figures>): Promise<Figures> {
  await bystander.run("start");
  const figures = await task();
  const observed = await bystander.run("stop");
  return { ...figures, ...observed, failedCalls: (figures["failedCalls"] ?? 0) + must(observed["failedCalls"]) };
}
