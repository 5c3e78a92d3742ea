import type { Command } from "commander";
import { claimKind } from "../../kube/kinds.ts";
import { isRenewalRequested } from "../../resources/storage/volume-renewal.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS } from "../../types/names.ts";
import { addChangeFlags, makeChange, type ChangeFlags, type Write } from "../change.ts";
import { clusterProgress, requireActive, rereadCluster, canceledProgress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";
import { isKeptClaim } from "../../resources/storage/claim-record.ts";

type Claim = NonNullable<(typeof claimKind)["objects"]>;

interface Flags extends ChangeFlags {
  readonly cancel?: true;
}

/**
 * Registers `kubectl kvorum renew CLUSTER [POD...]`. A renewal replaces members, one at a time, to give them new
 * volumes. The command requests it by annotating their PersistentVolumeClaims, so a GitOps tool has no spec change to
 * undo.
 */
export function addRenew(program: Command, open: OpenSession): void {
  const command = program
    .command("renew")
    .description("give members new volumes, one member at a time")
    .argument("<cluster>")
    .argument("[pods...]", "the members to renew (default: all)")
    .option("--cancel", "withdraw the request for the members that have not been renewed yet");
  addChangeFlags(command).action(async (name: string, pods: readonly string[], flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    const claims = selectClaims(await listClaims(session, cluster), pods);
    if (flags.cancel) {
      const writes = claims.map((claim) => renewAnnotationWrite(claim, undefined));
      return makeChange(session, flags, {
        writes,
        progress: () => Promise.resolve({ state: "Done", message: CANCELED_MESSAGE }),
      });
    }
    requireActive(cluster);
    if (cluster.spec.replicas < 3)
      throw new PluginError(
        `a renewal needs three members: run "kubectl scale etcdcluster ${name} --replicas=3" first`,
      );
    const names = claims.map(({ metadata }) => metadata.name).join(", ");
    const originalUids = new Set(claims.map(({ metadata }) => metadata.uid));
    await makeChange(session, flags, {
      writes: claims.map((claim) => renewAnnotationWrite(claim, "true")),
      dataLossWarning:
        `This deletes ${names}, one at a time. Each member gets its data again from the others, so no write is lost.\n` +
        `Meanwhile ${name} has one member fewer${cluster.spec.replicas === 3 ? ", and tolerates no failure" : ""}.`,
      progress: async () => {
        const currentCluster = await rereadCluster(session, cluster);
        const current = await listClaims(session, cluster);
        const remaining = current.filter(({ metadata }) => originalUids.has(metadata.uid));
        const canceled = remaining.filter((claim) => !isRenewalRequested(claim) && !claim.metadata.deletionTimestamp);
        if (canceled.length > 0)
          return canceledProgress(
            currentCluster,
            `the renewal of ${canceled.map(({ metadata }) => metadata.name).join(", ")} was canceled`,
          );
        const result = renewalResult(claims, current);
        return clusterProgress(currentCluster, ["RenewalBlocked"], result);
      },
    });
  });
}

const CANCELED_MESSAGE = "the renewal is canceled; a member that has already left still gets its new volume";

/**
 * Describes the outcome for the selected claims, or returns undefined while any of them still exists. A claim that was
 * deleted by a scale-down is not replaced.
 */
export function renewalResult(selectedClaims: readonly Claim[], current: readonly Claim[]): string | undefined {
  if (selectedClaims.some((old) => current.some(({ metadata }) => metadata.uid === old.metadata.uid))) return undefined;
  const names = selectedClaims.map(({ metadata }) => metadata.name);
  const replaced = names.filter((name) =>
    current.some(({ metadata }) => metadata.name === name && !metadata.deletionTimestamp),
  );
  const deleted = names.filter((name) => !replaced.includes(name));
  const result = `replaced ${replaced.length > 0 ? replaced.join(", ") : "no PVC"}`;
  return deleted.length > 0 ? `${result}; a scale-down deleted ${deleted.join(", ")}` : result;
}

async function listClaims(session: Session, { metadata }: EtcdCluster): Promise<readonly Claim[]> {
  const claims = await session.list(claimKind, { [LABELS.clusterUid]: metadata.uid });
  return claims.filter((claim) => !isKeptClaim(claim));
}

function selectClaims(claims: readonly Claim[], pods: readonly string[]): readonly Claim[] {
  if (claims.length === 0) throw new PluginError("the cluster has no PVCs yet: wait until it is Ready");
  const podName = ({ metadata }: Claim): string => metadata.name.slice("data-".length);
  const unknown = pods.find((pod) => !claims.some((claim) => podName(claim) === pod));
  if (unknown !== undefined)
    throw new PluginError(`${unknown} is no member: name any of ${claims.map(podName).join(", ")}`);
  return claims.filter((claim) => pods.length === 0 || pods.includes(podName(claim)));
}

/**
 * Returns the write that sets or removes a claim's renewal annotation. In a merge patch, null removes the annotation.
 * The UID prevents the patch from applying to a newer claim with the same name.
 */
function renewAnnotationWrite(claim: Claim, value: string | undefined): Write {
  const { metadata } = claim;
  const { [ANNOTATIONS.renew]: _previous, ...others } = metadata.annotations ?? {};
  const annotations = { ...others, ...(value !== undefined && { [ANNOTATIONS.renew]: value }) };
  const object = { ...claim, metadata: { ...metadata, annotations } };
  return {
    kind: claimKind,
    object,
    patch: { metadata: { uid: metadata.uid, annotations: { [ANNOTATIONS.renew]: value ?? null } } },
  };
}
