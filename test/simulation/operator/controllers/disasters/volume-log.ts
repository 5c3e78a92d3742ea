import { revisionOf } from "../simulated-members.ts";
import { SITES } from "./disaster-moves.ts";

/** Returns the writes that a client has seen succeed. A log may also end with negative ones, which no quorum has stored. */
export const acknowledged = ({ history = [] }) => history.filter((write) => write > 0);

/** Finds out what the operator has done to the volumes, by comparing them from one round to the next. */
export class VolumeLog {
  /** Every volume that has received a permit to start a cluster from restored or promoted data. */
  seeds = [];
  #simulation;
  #moves;
  #previous = new Map();

  constructor(simulation, moves) {
    this.#simulation = simulation;
    this.#moves = moves;
    this.update();
  }

  /** Copies of the volumes that exist, each with its `site` and its `pod`. */
  get volumes() {
    return [...this.#previous.values()];
  }

  /** Returns the new seeds, and the volumes that the operator has deleted or overwritten, as they were before. */
  update() {
    const before = this.volumes;
    this.#previous = this.#read();
    const seeds = before.flatMap((volume) => {
      const now = this.#previous.get(volume.claimUid);
      const isSeed = now?.permit?.mode === "Restore" && now.incarnation !== volume.incarnation;
      return isSeed && now.permit.clusterUid === now.incarnation ? [this.#seed(now, volume, before)] : [];
    });
    this.seeds.push(...seeds);
    const isRemoved = ({ claimUid }) =>
      this.#previous.has(claimUid)
        ? seeds.some((seed) => seed.claimUid === claimUid)
        : !this.#moves.lostClaims.has(claimUid);
    return { seeds, removed: before.filter(isRemoved) };
  }

  #read() {
    const volumes = new Map();
    for (const site of SITES)
      for (const { metadata } of this.#moves.claims(site)) {
        const disk = metadata.deletionTimestamp === undefined && this.#simulation.members.disks.get(metadata.uid);
        if (disk) volumes.set(metadata.uid, { ...disk, site, pod: metadata.name.replace("data-", "") });
      }
    return volumes;
  }

  #seed({ site, claimUid, incarnation, snapshot }, own, volumes) {
    const { metadata, spec } = this.#moves.cluster(site);
    const restore = this.#simulation.objects.list("restores").find((other) => incarnation.endsWith(other.metadata.uid));
    const source = snapshot
      ? { ...snapshot, clusterID: snapshot.manifest.clusterID, revision: snapshot.manifest.revision }
      : { ...own, clusterID: own.raft.clusterId, revision: revisionOf(own) };
    return {
      site,
      claimUid,
      incarnation,
      clusterUid: metadata.uid,
      source,
      isPromoted: !snapshot,
      recovery: incarnation.includes(".recovery-") ? (spec.recovery ?? {}) : undefined,
      discards: restore?.spec.replacedData?.discard === true,
      formerVolumes: volumes.filter((volume) => volume.site === site),
    };
  }
}
