import { createHash } from "node:crypto";
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "../members/cluster.ts";
import { metricFamilies } from "../metrics/metric-families.ts";

/** A policy file in a folder that is laid out and updated as the kubelet does for a ConfigMap. */
export class PolicyVolume {
  readonly path: string;
  /** The SHA-256 of the latest contents. */
  checksum = "";
  readonly #folder: string;
  #generation = 0;

  constructor(folder: string, contents: string | object) {
    this.#folder = folder;
    this.path = join(folder, "policy.yaml");
    this.write(contents);
    symlinkSync("..data/policy.yaml", this.path);
  }

  write(contents: string | object): void {
    const text = typeof contents === "string" ? contents : JSON.stringify(contents);
    const name = `..${String(this.#generation++)}`;
    mkdirSync(join(this.#folder, name), { recursive: true });
    writeFileSync(join(this.#folder, name, "policy.yaml"), text);
    symlinkSync(name, join(this.#folder, "..data_tmp"));
    renameSync(join(this.#folder, "..data_tmp"), join(this.#folder, "..data"));
    this.checksum = createHash("sha256").update(text).digest("hex");
  }
}

/** Returns a member's values of one metric, by the value of one label. */
export async function metricByLabel(
  member: ClusterMember,
  name: string,
  label: string,
): Promise<Record<string, number>> {
  const text = await (await fetch(`${member.clientUrl}/metrics`)).text();
  const samples = metricFamilies(text).get(name)?.samples ?? [];
  return Object.fromEntries(samples.map(({ labels, value }) => [labels[label] ?? "", value]));
}
