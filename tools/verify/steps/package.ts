import { step, testFiles, type Step } from "../step.ts";

/** The tests of what a release publishes. */
export const PACKAGE_STEPS: readonly Step[] = [
  step(
    "package",
    "The tarball installs, and its commands run",
    ["Linux"],
    testFiles("test/integration/package/tarball"),
  ),
  step(
    "package-libraries",
    "The bundled libraries work at run time",
    ["Linux", "etcd", "Kubernetes"],
    testFiles("test/external/package/bundled-libraries"),
  ),
  step(
    "package-installs",
    "Other ways to install the package",
    ["Linux", "git"],
    testFiles("test/integration/package/other-installs"),
  ),
  step(
    "promises",
    "The last release's interfaces and upgrade work, and old data opens",
    ["Linux", "etcd", "Kubernetes", "git"],
    testFiles("test/integration/promises/", "test/external/package/release"),
  ),
  step("quickstart", "The quickstart works as typed", ["root", "Kubernetes"], testFiles("test/e2e/package/quickstart")),
  step("demo", "The installed package runs the demo", ["root", "Kubernetes"], testFiles("test/e2e/package/demo")),
  step(
    "image-trust",
    "The image's CAs, and a build behind a private one",
    ["root"],
    testFiles("test/privileged/package/image-trust"),
  ),
  step(
    "release",
    "A release is published to stand-ins, and installs",
    ["root", "Kubernetes", "skopeo"],
    testFiles("test/e2e/package/publish"),
  ),
  step(
    "arm64",
    "An emulated arm64 member runs beside x64 members",
    ["Linux"],
    testFiles("test/external/package/arm64"),
  ),
];
