import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { keepOption, parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { checkFaultAtEachStep } from "./fault-at-each-step.ts";
import { checkKilledEtcd } from "./killed-etcd.ts";
import { checkLargeConversion } from "./large-conversion.ts";
import { checkPasts } from "./pasts/check-pasts.ts";
import { checkTornCopies } from "./torn-copy.ts";

const PARTS = ["pasts", "killed-etcd", "killed", "full-disk", "torn-copy", "large"] as const;

const options = suiteCommand(
  "conversion",
  `Converts data directories of real etcd with dist/bin/etcd, and back with dist/bin/etcdutl. "pasts" takes clusters there and back that etcd 3.4 to
3.7 have upgraded, downgraded, restored and filled. "killed-etcd" kills etcd at random moments under
writes, compactions and snapshot transfers, and compares etcd and Kvorum on copies (needs strace). "killed" and "full-disk" interrupt both
conversions at each step (the second needs root). "torn-copy" puts back copies of running members, as kubeadm does. "large" times 2 GB under a memory limit of 512 MiB (needs cgroup v1).`,
)
  .addOption(new Option("--only <part>", "run one part").choices(PARTS))
  .addOption(new Option("--to <server>", "interrupt only one direction").choices(["kvorum", "etcd"] as const))
  .option("--first-step <n>", "the first step to interrupt", parseNumber, 0)
  .option("--rounds <n>", "kills for each etcd release", parseNumber, 20)
  .option("--pasts <n>", "the number of pasts", parseNumber, 100)
  .option("--root <folder>", "the built source tree that takes over the pasts", repositoryRoot)
  .addOption(seedOption("the seed of the kills and the writes, and of the first past"))
  .addOption(keepOption())
  .parse()
  .opts();

const verdicts = new Verdicts();
const directions = options.to ? [options.to] : (["kvorum", "etcd"] as const);

await verdicts.conclude(async () => {
  for (const part of options.only ? [options.only] : PARTS) {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-conversion-"));
    await verdicts.part(part, async (partVerdicts) => {
      if (part === "large") await checkLargeConversion(folder, partVerdicts);
      else if (part === "pasts") await checkPasts(folder, options, partVerdicts);
      else if (part === "torn-copy") await checkTornCopies(folder, options.seed, partVerdicts);
      else if (part === "killed-etcd") await checkKilledEtcd(folder, options, partVerdicts);
      else
        for (const to of directions)
          await checkFaultAtEachStep(join(folder, to), { ...options, to, fault: part }, partVerdicts);
    });
    if (options.keep) console.log(`files are kept in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
});
