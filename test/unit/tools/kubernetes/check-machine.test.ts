import { afterEach, expect, test, vi } from "vitest";
import { machineProblems } from "#/tools/kubernetes/check-machine.ts";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";

const missingFiles = vi.hoisted(() => new Set<string>());
vi.mock("node:fs", async (original) => ({
  ...(await original()),
  existsSync: (path) => !missingFiles.has(path.split("/").at(-1)),
}));
vi.mock("#/tools/kubernetes/pod-cgroups.ts", () => ({ missingControllers: () => [] }));

afterEach(() => {
  vi.unstubAllEnvs();
  missingFiles.clear();
});

/** Checks a machine whose programs are new enough, unless `scripts` replaces them. */
function problemsWith(scripts, ...missing) {
  for (const name of missing) missingFiles.add(name);
  vi.stubEnv("PATH", standInPrograms({ unshare: "", buildah: "", containerd: "", catatonit: "", ...scripts }));
  return machineProblems();
}

const installed = (buildah, containerd) => ({
  buildah: `echo "buildah version ${buildah} (image-spec 1.0.1, runtime-spec 1.0.2-dev)"`,
  containerd: `echo "containerd github.com/containerd/containerd ${containerd}"`,
  catatonit: "echo 'tini version 0.1.7_catatonit'",
});
const OLD_BUILDAH = "buildah 1.23.1 is too old, because --build-context needs 1.27 or newer";

test.each([
  ["Debian 12", installed("1.28.2", "1.6.20~ds1"), []],
  ["Ubuntu 24.04", installed("1.33.7", "1.7.12"), []],
  ["a host with Docker's containerd", installed("1.33.7", "v2.2.1 dea7da5"), []],
  ["Ubuntu 22.04", installed("1.23.1", "1.7.12"), [OLD_BUILDAH]],
  ["Ubuntu 22.04 without updates", installed("1.23.1", "1.5.9"), [OLD_BUILDAH, "containerd 1.5.9 is too old"]],
])("the installed programs of %s are judged by their versions", (_, scripts, problems) => {
  expect(problemsWith(scripts)).toEqual(problems.map((text) => expect.stringContaining(text)));
});

test.each([
  ["1.23.1+ds1-2", [`${OLD_BUILDAH}, and apt offers no later one`]],
  ["1.33.7+ds1-1ubuntu0.24.04.3", []],
  ["(none)", []],
])("a missing buildah is judged before apt installs %s", (candidate, problems) => {
  const policy = `printf 'buildah:\\n  Installed: (none)\\n  Candidate: ${candidate}\\n  Version table:\\n  1.0.0\\n'`;
  expect(problemsWith({ "apt-cache": policy }, "buildah")).toEqual(problems);
});

test("all problems are reported at once", () => {
  expect(problemsWith({ unshare: "exit 1" }, "conntrack", "apt-get")).toEqual([
    expect.stringMatching(/apt-get is not available: .* conntrack$/),
    expect.stringContaining("root cannot create namespaces"),
  ]);
});
