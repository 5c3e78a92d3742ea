import { hexId, parseHexId } from "#/operator/types/hex-id.ts";
import type { Condition } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { NamedClient } from "../observer/hash-members.ts";
import type { Observer } from "../observer/observer.ts";
import type { EndState } from "../observer/same-end-state.ts";
import { isReady, type KubeEvent, type Pod } from "./kube-objects.ts";
import type { TestCase } from "./test-case.ts";

const SETTLE_LIMIT_MS = 240_000;
const POLL_MS = 300;

/**
 * An EtcdCluster that an end-to-end scenario operates on, while an observer writes to it and polls it in the
 * background.
 */
export class ClusterUnderTest {
  readonly name: string;
  readonly observer: Observer;
  readonly #test: TestCase;

  constructor(test: TestCase, name: string, observer: Observer) {
    this.name = name;
    this.observer = observer;
    this.#test = test;
  }

  async fetchResource(): Promise<EtcdCluster> {
    const object = await this.#test.objects.cluster(this.name);
    if (!object) throw new Error(`there is no EtcdCluster ${this.name}`);
    return object;
  }

  async status(): Promise<EtcdClusterStatus> {
    return (await this.fetchResource()).status ?? {};
  }

  pods(): Promise<readonly Pod[]> {
    return this.#test.objects.pods(this.name);
  }

  async pod(ordinal: number): Promise<Pod> {
    const name = `${this.name}-${String(ordinal)}`;
    const pod = (await this.pods()).find(({ metadata }) => metadata.name === name);
    if (!pod) throw new Error(`there is no pod ${name}`);
    return pod;
  }

  /** Returns the UIDs of the cluster's PersistentVolumeClaims, by claim name. */
  async claims(): Promise<ReadonlyMap<string, string>> {
    const claims = await this.#test.objects.claims(this.name);
    return new Map(claims.map(({ metadata }) => [metadata.name, metadata.uid]));
  }

  /** Returns the member IDs, by pod name. */
  async memberIds(): Promise<ReadonlyMap<string, string>> {
    const { members = [] } = await this.status();
    return new Map(members.flatMap(({ name, id }) => (id === undefined ? [] : [[name, id] as const])));
  }

  events(reason: string): Promise<readonly KubeEvent[]> {
    return this.#test.objects.events(this.name, reason);
  }

  waitForEvents(reason: string, atLeast?: number): Promise<readonly KubeEvent[]> {
    return this.#test.objects.waitForEvents(this.name, reason, atLeast);
  }

  async scale(replicas: number): Promise<void> {
    await this.#test.kubectl("scale", `etcdcluster/${this.name}`, `--replicas=${String(replicas)}`);
  }

  async patch(spec: object): Promise<void> {
    const patch = JSON.stringify({ spec });
    await this.#test.kubectl("patch", "etcdcluster", this.name, "--type=merge", `--patch=${patch}`);
  }

  /**
   * Deletes the pods with these ordinals at once. The observer attributes the disruption to the scenario, not the
   * operator.
   */
  async deletePods(...ordinals: readonly number[]): Promise<void> {
    const pods = await Promise.all(ordinals.map((ordinal) => this.pod(ordinal)));
    this.observer.markStoppedByScenario(pods.map(({ metadata }) => metadata.uid));
    await this.#test.kubectl("delete", "pod", "--wait=false", ...pods.map(({ metadata }) => metadata.name));
  }

  /** Keeps a member down during `action` by cordoning the node and deleting the member's pod. */
  async withMemberDown(ordinal: number, action: () => Promise<void>): Promise<void> {
    const { uid } = (await this.pod(ordinal)).metadata;
    const node = await this.#test.kubectl("get", "nodes", "--output=jsonpath={.items[0].metadata.name}");
    await this.#test.kubectl("cordon", node);
    try {
      await this.deletePods(ordinal);
      const isGone = async () => (await this.pods()).every(({ metadata }) => metadata.uid !== uid) || undefined;
      await waitUntil("the member is down", isGone, { timeoutMs: SETTLE_LIMIT_MS, everyMs: POLL_MS });
      await action();
    } finally {
      await this.#test.kubectl("uncordon", node);
    }
  }

  /**
   * Checks that the cluster acknowledged at least 75% of the target write rate, because the test would otherwise prove
   * little. A low rate fails only if time limits are enforced. A rate of zero always fails.
   */
  checkWriteRate(writesPerSecond: number): void {
    const rate = this.observer.writer.perSecond;
    this.#test.check(rate > 0, "writes were acknowledged");
    this.#test.checkFigure(rate >= writesPerSecond * 0.75, `${rate.toFixed(0)} writes/s were acknowledged`);
  }

  /** Waits until the EtcdCluster satisfies the predicate. On a timeout, the error includes the last observed status. */
  async waitFor(
    description: string,
    predicate: (object: EtcdCluster) => boolean,
    timeoutMs = SETTLE_LIMIT_MS,
  ): Promise<EtcdCluster> {
    let lastObserved: EtcdCluster | undefined;
    try {
      return await waitUntil(
        description,
        async () => {
          lastObserved = await this.fetchResource();
          return predicate(lastObserved) ? lastObserved : undefined;
        },
        { timeoutMs, everyMs: POLL_MS },
      );
    } catch (error) {
      throw new Error(
        `${this.name}: waited ${String(timeoutMs / 1000)} s until ${description}; the last status was ${describeStatus(lastObserved)}`,
        {
          cause: error,
        },
      );
    }
  }

  /**
   * Waits until the cluster has settled: it has `replicas` ready voters, no operation is in progress, and all pods are
   * ready. Returns the elapsed seconds as text. The pods are checked directly, because the status may predate the
   * scenario's last action.
   */
  async waitUntilSettled(replicas: number, timeoutMs = SETTLE_LIMIT_MS): Promise<string> {
    const startMs = performance.now();
    const arePodsReady = async (): Promise<true | undefined> => {
      const pods = await this.pods();
      return pods.length === replicas && pods.every(isServing) ? true : undefined;
    };
    await waitUntil(`${this.name} has ${String(replicas)} ready pods`, arePodsReady, { timeoutMs, everyMs: POLL_MS });
    await this.waitFor(`it has settled at ${String(replicas)}`, (object) => isSettled(object, replicas), timeoutMs);
    await waitUntil(`${this.name} has ${String(replicas)} ready pods`, arePodsReady, { timeoutMs, everyMs: POLL_MS });
    return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
  }

  /**
   * Waits until the pods with these UIDs have been replaced and the cluster has settled. Returns the elapsed seconds as
   * text.
   */
  async waitUntilRecovered(replicas: number, oldUids: readonly string[], timeoutMs = SETTLE_LIMIT_MS): Promise<string> {
    const startMs = performance.now();
    await waitUntil(
      `the pods of ${this.name} have been re-created`,
      async () => {
        const pods = await this.pods();
        return pods.length >= replicas && !pods.some(({ metadata }) => oldUids.includes(metadata.uid))
          ? true
          : undefined;
      },
      { timeoutMs, everyMs: POLL_MS },
    );
    await this.waitUntilSettled(replicas, timeoutMs);
    return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
  }

  /** Waits until the observer sees `count` members serve, and returns all that do. It can lag behind the status. */
  async servingMembers(count = 1): Promise<readonly NamedClient[]> {
    return waitUntil(
      `at least ${String(count)} of the members of ${this.name} serve`,
      () => {
        const members = this.observer.servingMembers();
        return members.length >= count ? members : undefined;
      },
      { timeoutMs: 120_000, everyMs: POLL_MS },
    );
  }

  /** Transfers leadership to the member with this ordinal. */
  async moveLeaderTo(ordinal: number): Promise<void> {
    const target = parseHexId((await this.memberIds()).get(`${this.name}-${String(ordinal)}`) ?? "");
    if (target === undefined) throw new Error(`${this.name}-${String(ordinal)} is not a member`);
    await waitUntil(
      `${hexId(target)} is the leader`,
      async () => {
        for (const { client } of await this.servingMembers()) {
          const { header, leader } = await client.maintenance.status({});
          if (leader === target) return true;
          if (header?.memberId === leader) await client.maintenance.moveLeader({ targetID: target });
        }
        return undefined;
      },
      { timeoutMs: 120_000, everyMs: POLL_MS },
    );
  }

  /** Returns the Raft term that the first serving member reports. */
  async raftTerm(): Promise<number> {
    const [firstMember] = await this.servingMembers();
    return Number((await firstMember?.client.maintenance.status({}))?.raftTerm);
  }

  /**
   * Returns the cluster's current state, for comparison with the expected end state. Invariant I8 requires an operation
   * to reach the same end state even if the operator is killed partway.
   */
  async endState(): Promise<EndState> {
    const object = await this.fetchResource();
    const { members = [], clusterID = "", conditions } = object.status ?? {};
    const [pods, claims] = await Promise.all([this.pods(), this.claims()]);
    return {
      clusterId: clusterID,
      voters: members.flatMap(({ name, role }) => (role === "Leader" || role === "Follower" ? [name] : [])),
      learners: members.flatMap(({ name, role }) => (role === "Learner" ? [name] : [])),
      pods: pods.map(({ metadata }) => metadata.name),
      claims: [...claims.keys()],
      everMembers: this.observer.allMemberIds().size,
      isAvailable: findCondition(conditions, "Available")?.status === "True",
      isSettled: isSettled(object, object.spec.replicas),
    };
  }
}

function isServing(pod: Pod): boolean {
  return isReady(pod) && pod.metadata.deletionTimestamp === undefined;
}

/** Returns the condition of the given type. */
export function findCondition(conditions: readonly Condition[] | undefined, type: string): Condition | undefined {
  return conditions?.find((candidate) => candidate.type === type);
}

function isSettled({ metadata, spec, status = {} }: EtcdCluster, replicas: number): boolean {
  return (
    status.observedGeneration === metadata.generation &&
    status.operation === undefined &&
    (spec.auth?.enabled !== true || status.auth?.enabled === true) &&
    status.replicas === replicas &&
    status.readyReplicas === replicas &&
    status.voters === replicas &&
    (status.learners ?? 0) === 0 &&
    findCondition(status.conditions, "Available")?.status === "True" &&
    findCondition(status.conditions, "Progressing")?.reason === "AsWanted"
  );
}

function describeStatus(object: EtcdCluster | undefined): string {
  if (!object) return "missing";
  const { replicas, readyReplicas, voters, learners, operation, conditions = [] } = object.status ?? {};
  const conditionLines = conditions.map(
    ({ type, status, reason, message }) => `${type}=${status} ${reason}: ${message}`,
  );
  return `${JSON.stringify({ replicas, readyReplicas, voters, learners, operation })}\n  ${conditionLines.join("\n  ")}`;
}
