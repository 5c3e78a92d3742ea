import { deleteObject } from "../../kube/delete-object.ts";
import { claimKind } from "../../kube/kinds.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { LABELS, ordinalOfClaim } from "../../types/names.ts";
import { follow, type Progress } from "../follow.ts";
import type { Session } from "../session.ts";
import type { Site } from "./partner-site.ts";

export type SiteClaim = NonNullable<(typeof claimKind)["objects"]>;

/** Lists the members' claims of a cluster, and of earlier clusters of the same name. */
export async function siteClaims(session: Session, name: string): Promise<readonly SiteClaim[]> {
  const claims = await session.list(claimKind, { [LABELS.cluster]: name });
  return claims.filter(({ metadata }) => ordinalOfClaim(name, metadata.name) !== undefined);
}

/** Deletes an EtcdCluster and then its claims, and waits until they are gone. `check` can stop it in between. */
export async function removeSite(
  { session, cluster }: Site,
  check: () => Promise<void>,
  timeoutMs: number | undefined,
): Promise<void> {
  const { name, uid } = cluster.metadata;
  const clusterProgress = async (): Promise<Progress> => {
    const current = await session.client.find(clusterKind, session.key(name));
    if (!current) return { state: "Done", message: `etcdcluster/${name} deleted` };
    return current.metadata.uid === uid
      ? { state: "Running", message: `waiting for the deletion of ${name} and its pods` }
      : { state: "Failed", message: `another tool has created ${name} again: suspend it, and repeat this command` };
  };
  await deleteObject(session.client, clusterKind, cluster, "same-object", { propagation: "Foreground" });
  session.printNote(await follow(session, clusterProgress, timeoutMs));
  await check();
  for (const claim of await siteClaims(session, name))
    await deleteObject(session.client, claimKind, claim, "same-object");
  const claimProgress = async (): Promise<Progress> => {
    const progress = await clusterProgress();
    if (progress.state !== "Done") return progress;
    const names = (await siteClaims(session, name)).map(({ metadata }) => metadata.name).join(", ");
    return names === ""
      ? { state: "Done", message: `the PVCs of ${name} are deleted` }
      : { state: "Running", message: `waiting for the deletion of ${names}` };
  };
  session.printNote(await follow(session, claimProgress, timeoutMs));
}
