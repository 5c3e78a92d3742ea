import { BrokenRule } from "./broken-rule.ts";
import { acknowledged } from "./volume-log.ts";

/**
 * Checks that the replaced data stays. It judges by the volumes and the stored snapshots. An archive does not count,
 * because its archiver may have been down.
 */
export class ReplacedDataRule {
  /** The writes that the operator has removed from their last volume, each with the seed that has replaced it. */
  #replaced = new Map();
  #named = new Set();
  #simulation;
  #moves;
  #log;

  constructor(simulation, moves, log) {
    this.#simulation = simulation;
    this.#moves = moves;
    this.#log = log;
  }

  /** Returns the writes that the site's last restore or recovery has removed from the volumes. */
  replacedWrites(site) {
    const last = this.#lastSeed(site);
    return [...this.#replaced].flatMap(([write, seed]) => (seed === last ? [write] : []));
  }

  check(removed) {
    const onVolumes = new Set(this.#log.volumes.flatMap(acknowledged));
    for (const volume of removed) {
      const seed = this.#lastSeed(volume.site);
      if (seed?.discards && volume.incarnation !== seed.incarnation) continue;
      if (this.#isSavedPartly(volume) && !(seed?.isPromoted && seed.claimUid === volume.claimUid))
        throw new BrokenRule(
          "partial snapshot",
          `the volume of ${volume.pod} is gone, although its snapshot is partial`,
        );
      for (const write of acknowledged(volume)) if (!onVolumes.has(write)) this.#replaced.set(write, seed);
    }
    const stored = new Set([...this.#snapshots.values()].flatMap(acknowledged));
    const lost = [...this.#replaced.keys()].filter((write) => !stored.has(write));
    if (lost.length > 0)
      throw new BrokenRule("replaced data", `no volume and no snapshot has the writes ${lost.join()}`);
    for (const { site } of this.#log.seeds) this.#checkNamedBackup(site);
    this.#checkRefusals();
  }

  /** Once the procedure has ended, one backup brings back every write that it has replaced. */
  #checkNamedBackup(site) {
    const seed = this.#lastSeed(site);
    const { life, seeding, replacedData } = this.#moves.cluster(site)?.status ?? {};
    if (life !== seed.incarnation || seeding || this.#named.has(seed)) return;
    this.#named.add(seed);
    const { key } = (replacedData && this.#simulation.objects.find("backups", replacedData.backup)?.status) ?? {};
    const { history = [] } = this.#snapshots.get(key) ?? {};
    const missing = this.replacedWrites(site).filter((write) => !history.includes(write));
    if (missing.length > 0)
      throw new BrokenRule("way back", `the backup ${replacedData?.backup} lacks the writes ${missing.join()}`);
  }

  /** A restore stops no pod of a serving cluster if its store has refused all writes since the request. */
  #checkRefusals() {
    const { objects, environment } = this.#simulation;
    for (const [uid, { site, store }] of this.#moves.restoresWithoutStore) {
      const hasBegun = this.#moves.cluster(site)?.status?.life?.endsWith(uid);
      if (hasBegun && objects.get("statefulSets", site).spec.replicas === 0)
        throw new BrokenRule("refusal", `a restore stops ${site}, although ${store} cannot take its data`);
      if (!hasBegun && !(environment.jobs.stores.outages.has(store) && this.#moves.primaryOf(site)))
        this.#moves.restoresWithoutStore.delete(uid);
    }
  }

  /** A volume that has been promoted since such a snapshot holds another cluster's data. */
  #isSavedPartly({ claimUid, raft }) {
    const own = this.#snapshots.values().filter((snapshot) => snapshot.claimUid === claimUid && snapshot.raft === raft);
    return own.some(({ manifest }) => manifest.logTrouble);
  }

  #lastSeed(site) {
    return this.#log.seeds.findLast((seed) => seed.site === site);
  }

  get #snapshots() {
    return this.#simulation.environment.jobs.stores.snapshots;
  }
}
