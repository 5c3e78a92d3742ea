import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stateFolder } from "./layout.ts";

/** The kernel settings that kubelet changes. They affect every process on the host. */
export const SETTINGS = [
  "vm/overcommit_memory",
  "vm/panic_on_oom",
  "kernel/panic",
  "kernel/panic_on_oops",
  "kernel/keys/root_maxkeys",
  "kernel/keys/root_maxbytes",
] as const;
const savedSettingsFile = join(stateFolder, "kernel-settings.json");
const settingPath = (name: string): string => join("/proc/sys", name);

/** Saves the current values. Call it before kubelet starts. */
export function saveKernelSettings(): void {
  const values = SETTINGS.filter((name) => existsSync(settingPath(name))).map((name) => [
    name,
    readFileSync(settingPath(name), "utf8"),
  ]);
  writeFileSync(savedSettingsFile, JSON.stringify(Object.fromEntries(values)));
}

/** Restores the saved values, if there are any. */
export function restoreKernelSettings(): void {
  if (!existsSync(savedSettingsFile)) return;
  const saved = JSON.parse(readFileSync(savedSettingsFile, "utf8")) as Readonly<Record<string, string>>;
  for (const [name, value] of Object.entries(saved))
    if (readFileSync(settingPath(name), "utf8") !== value) writeFileSync(settingPath(name), value);
}
