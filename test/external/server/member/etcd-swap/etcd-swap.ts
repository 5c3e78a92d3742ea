import { Option } from "commander";
import { keepOption, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { swapUnderControlPlane } from "./control-plane-trial.ts";
import { replaceAtSameUrl, returnAfterReplacement, returnIntoJointChange } from "./missed-change-trials.ts";

const RELEASES = { "3.6": "etcd", "3.7": "etcd-3.7" } as const;
const TRIALS = {
  "control-plane": swapUnderControlPlane,
  "replaced-member": returnAfterReplacement,
  "needed-member": returnIntoJointChange,
  "same-url": replaceAtSameUrl,
};

const values = suiteCommand(
  "etcd-swap",
  `Three etcd members become Kvorum on their own data directories, one at a time, and then etcd again. "control-plane" does so
under a real kube-apiserver, after a rolling restart of etcd for comparison. In "replaced-member", a member misses a joint change
and returns as etcd. In "needed-member", the joint change cannot complete without that member. In "same-url", a learner
has the peer URL of the voter that it replaces.`,
)
  .addOption(new Option("--release <versions...>", "only these releases of etcd").choices(Object.keys(RELEASES)))
  .addOption(new Option("--trial <names...>", "only these trials").choices(Object.keys(TRIALS)))
  .addOption(seedOption("writes"))
  .addOption(keepOption())
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  for (const [release, server] of Object.entries(RELEASES)) {
    for (const [name, trial] of Object.entries(TRIALS)) {
      if (values.release?.includes(release) === false || values.trial?.includes(name) === false) continue;
      console.log(`\n${name} with etcd ${release}`);
      const options = { etcd: serverBinary(server), seed: values.seed, keep: values.keep };
      await verdicts.part(`${name}-${release}`, (part) => trial(part, options));
    }
  }
});
