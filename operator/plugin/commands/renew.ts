import type { Command } from "commander";
import { claimKind } from "../../kube/kinds.ts";
import { isRenewalRequested } from "../../resources/volume-renewal.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { ANNOTATIONS, LABELS } from "../../types/names.ts";
import { changeCommand, makeChange, type ChangeFlags, type Write } from "../change.ts";
import { clusterProgress, requireActive, rereadCluster, withdrawn } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";

type Claim = NonNullable<(typeof claimKind)["objects"]>;

interface Flags extends ChangeFlags {
  readonly cancel?: true;
}

/** `kubectl kvorum renew CLUSTER [POD...]`. It annotates the claims, so a GitOps tool has no spec change to undo. */
export function addRenew(program: Command, open: OpenSession): void {
  const command = program
    .command("renew")
    .description("give members new volumes, one member at a time")
    .argument("<cluster>")
    .argument("[pods...]", "the members to renew (default: all)")
    .option("--cancel", "withdraw the request for the members that have not been renewed yet");
  changeCommand(command).action(async (name: string, pods: readonly string[], flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    const claims = chosenClaims(await claimsOf(session, cluster), pods);
    if (flags.cancel) {
      const writes = claims.map((claim) => annotated(claim, undefined));
      return makeChange(session, flags, {
        writes,
        progress: () => Promise.resolve({ state: "Done", message: CANCELED }),
      });
    }
    requireActive(cluster);
    if (cluster.spec.replicas < 3)
      throw new PluginError(
        `a renewal needs three members: run "kubectl scale etcdcluster ${name} --replicas=3" first`,
      );
    const names = claims.map(({ metadata }) => metadata.name).join(", ");
    const former = new Set(claims.map(({ metadata }) => metadata.uid));
    await makeChange(session, flags, {
      writes: claims.map((claim) => annotated(claim, "true")),
      loss:
        `This deletes ${names}, one at a time. Each member gets its data again from the others, so no write is lost.\n` +
        `Meanwhile ${name} has one member fewer${cluster.spec.replicas === 3 ? ", and tolerates no failure" : ""}.`,
      progress: async () => {
        const now = await rereadCluster(session, cluster);
        const current = await claimsOf(session, cluster);
        const left = current.filter(({ metadata }) => former.has(metadata.uid));
        const kept = left.filter((claim) => !isRenewalRequested(claim) && !claim.metadata.deletionTimestamp);
        if (kept.length > 0)
          return withdrawn(now, `the renewal of ${kept.map(({ metadata }) => metadata.name).join(", ")} was canceled`);
        const result = renewalResult(claims, current);
        return clusterProgress(now, ["RenewalBlocked"], result);
      },
    });
  });
}

const CANCELED = "the renewal is canceled; a member that has already left still gets its new volume";

/** What became of the chosen claims, or undefined while one of them exists. A scale-down deletes a claim for good. */
export function renewalResult(chosen: readonly Claim[], current: readonly Claim[]): string | undefined {
  if (chosen.some((old) => current.some(({ metadata }) => metadata.uid === old.metadata.uid))) return undefined;
  const names = chosen.map(({ metadata }) => metadata.name);
  const replaced = names.filter((name) =>
    current.some(({ metadata }) => metadata.name === name && !metadata.deletionTimestamp),
  );
  const deleted = names.filter((name) => !replaced.includes(name));
  const result = `replaced ${replaced.length > 0 ? replaced.join(", ") : "no PVC"}`;
  return deleted.length > 0 ? `${result}; a scale-down deleted ${deleted.join(", ")}` : result;
}

function claimsOf(session: Session, { metadata }: EtcdCluster): Promise<readonly Claim[]> {
  return session.list(claimKind, { [LABELS.clusterUid]: metadata.uid });
}

function chosenClaims(claims: readonly Claim[], pods: readonly string[]): readonly Claim[] {
  if (claims.length === 0) throw new PluginError("the cluster has no PVCs yet: wait until it is Ready");
  const podOf = ({ metadata }: Claim): string => metadata.name.slice("data-".length);
  const unknown = pods.find((pod) => !claims.some((claim) => podOf(claim) === pod));
  if (unknown !== undefined)
    throw new PluginError(`${unknown} is no member: name any of ${claims.map(podOf).join(", ")}`);
  return claims.filter((claim) => pods.length === 0 || pods.includes(podOf(claim)));
}

/** In a merge patch, null removes the annotation. The UID keeps the patch from reaching a newer claim of that name. */
function annotated(claim: Claim, value: string | undefined): Write {
  const { metadata } = claim;
  const { [ANNOTATIONS.renew]: _before, ...others } = metadata.annotations ?? {};
  const annotations = { ...others, ...(value !== undefined && { [ANNOTATIONS.renew]: value }) };
  const object = { ...claim, metadata: { ...metadata, annotations } };
  return {
    kind: claimKind,
    object,
    patch: { metadata: { uid: metadata.uid, annotations: { [ANNOTATIONS.renew]: value ?? null } } },
  };
}
