import { spawnSync } from "node:child_process";
import { expect, onTestFinished, test, vi } from "vitest";
import { BASE_IMAGE_PACKAGES, requirePackages } from "#/tools/kubernetes/packages.ts";

// Like GitHub's Ubuntu runner once it has the programs, this machine lacks Debian's keys.
vi.mock("node:fs", () => ({ existsSync: (path: string) => !path.startsWith("/usr/share/keyrings/debian-") }));
vi.mock("node:child_process", () => ({ spawnSync: vi.fn<typeof spawnSync>() }));

test.each([
  ["a throwaway Kubernetes", undefined],
  ["the base image", BASE_IMAGE_PACKAGES],
])("on Ubuntu, %s needs Debian's keyring", (_, packages) => {
  vi.stubGlobal("process", { ...process, getuid: () => 1000 });
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(() => requirePackages(packages)).toThrow(/sudo apt-get install .* debian-archive-keyring$/);
  expect(spawnSync).not.toHaveBeenCalled();
});
