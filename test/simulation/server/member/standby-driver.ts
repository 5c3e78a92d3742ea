import { must } from "#/server/lib/base/assert.ts";
import type { Member } from "#/server/state/cluster/member.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { Violation } from "./history.ts";
import { MembershipDriver } from "./membership-driver.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** A switchover takes about this long, so a fault within this time meets one of its steps. */
const SWITCHOVER_MS = 150;
const MAX_CUT_MS = 4000;

/** Acts as an administrator that builds a standby and switches back and forth, with a fault in most switchovers. */
export class StandbyDriver extends MembershipDriver {
  #acknowledged = 0;

  protected override async step(node: Node): Promise<void> {
    const { random, time, standbyMembers } = this.options;
    const urls = Array.from({ length: standbyMembers }, (_, index) => `http://s${index}:2380`);
    for (const url of urls.filter((each) => !node.members.list().some(({ peerUrls }) => peerUrls[0] === each)))
      await node.members.standby.add([url], INTERNAL_CONTEXT);
    this.provisionMachines();
    // A third of the requests repeat an earlier one, as a manifest does that is applied again.
    const number = Math.max(1, node.machine.membership.switchovers + 1 - Number(random.below(3) === 0));
    if (node.members.list().every(({ name }) => name !== ""))
      time.after(random.below(SWITCHOVER_MS), () => this.#injectFault());
    await node.members.standby.switchOver(number, INTERNAL_CONTEXT);
    this.#acknowledged = Math.max(this.#acknowledged, number);
    this.counts["switchover"] = this.#acknowledged;
  }

  /** Checks that the voters are one whole site, and that it is the one that the number of switchovers implies. */
  check(members: readonly SimulatedMember[]): void {
    for (const simulated of members) {
      const node = must(simulated.node);
      const { switchovers, members: list } = node.machine.membership;
      const isPrimary = ({ peerUrls: [url = ""] }: Member) => isOfSecondSite(url) === (switchovers % 2 === 1);
      const { voters, votersOutgoing } = node.replica.confState;
      const isRight = (member: Member) =>
        [!member.isLearner, !member.isStandby, voters.includes(member.id)].every((is) => is === isPrimary(member));
      if (switchovers < this.#acknowledged || votersOutgoing.length > 0 || !list.every(isRight))
        throw new Violation(`${simulated.name} has the wrong voters after ${switchovers} switchovers`);
    }
  }

  #injectFault() {
    if (this.isStopped) return;
    const { random, time, network, members } = this.options;
    const victim = must(members()[random.below(members().length)]);
    const site = members().filter(({ peerUrl }) => isOfSecondSite(peerUrl) === isOfSecondSite(victim.peerUrl));
    const setLinks = (isUp: boolean) => {
      for (const one of site)
        for (const other of members().filter((member) => !site.includes(member))) {
          network.setLink(one.peerUrl, other.peerUrl, isUp);
          network.setLink(other.peerUrl, one.peerUrl, isUp);
        }
    };
    const roll = random.below(4);
    if (roll === 0) return;
    if (members().some(({ node }) => node?.replica.confState.votersOutgoing.length))
      this.counts["fault in a switchover"] = (this.counts["fault in a switchover"] ?? 0) + 1;
    if (roll === 1) {
      setLinks(false);
      time.after(random.below(MAX_CUT_MS), () => setLinks(true));
    } else for (const member of roll === 2 ? [victim] : site) if (member.isAlive) member.cutPower();
  }
}

function isOfSecondSite(peerUrl: string): boolean {
  return peerUrl.startsWith("http://s");
}
