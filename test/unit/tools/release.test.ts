import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { imageSbom } from "#/tools/release/image-sbom.ts";
import { parseBaseImage, isPinned, pinBaseImage } from "#/tools/release/pinned-base.ts";
import { allCrds, checksums } from "#/tools/release/release-files.ts";
import { releaseNotes } from "#/tools/release/release-notes.ts";
import { validateRelease } from "#/tools/release/release.ts";
import { declaredVersions } from "#/tools/release/declared-versions.ts";
import type { Spdx } from "#/tools/release/sbom.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const REQUEST = { repository: "owner/name", image: "registry.example:5000/team/kvorum" };
const CHANGELOG = `# Changelog

## 1.2.30 (unreleased)

- later

## 1.2.3

- see [this](docs/a.md)
  and [that](https://etcd.io)
  - below

## 1.2.2

- earlier
`;
const notesFor = (version: string, isTagged: boolean): string =>
  releaseNotes(validateRelease(REQUEST, { version }), CHANGELOG, { isTagged });

test("this checkout declares the same version everywhere, and the changelog has a section for it", () => {
  const notes = releaseNotes(validateRelease(REQUEST, declaredVersions()), readFileSync("CHANGELOG.md", "utf8"), {
    isTagged: false,
  });
  expect(notes).toContain("for amd64 and arm64");
});

test.each([
  [{ repository: "name" }, "OWNER/NAME"],
  [{ image: "registry.example/Team/kvorum" }, "lower case"],
  [{ image: "registry.example/kvorum:1" }, "without a tag"],
  [{ charts: "oci://registry.example:5000/charts" }, "without oci://"],
  [{ charts: "other.example/charts" }, "the image's registry"],
  [{ charts: "registry.example:5000/team" }, "would replace the image"],
  [{ tag: "v1.2.4" }, "this checkout is v1.2.3"],
  [{ architectures: "amd64,s390x" }, "--architectures takes"],
])("a release with %j is refused", (overrides, message) => {
  expect(() => validateRelease({ ...REQUEST, ...overrides }, { chart: "1.2.3" })).toThrow(message);
});

test("mismatched versions are listed in the error", () => {
  expect(() => validateRelease(REQUEST, { chart: "1.2.3", server: "1.2.2" })).toThrow(
    "chart says 1.2.3, server says 1.2.2",
  );
});

test("the release notes contain the version's changelog section, with unwrapped lines and absolute links", () => {
  const [install, changes] = notesFor("1.2.3", true).split("## Changes\n\n");
  expect(install).toContain("https://github.com/owner/name/releases/download/v1.2.3/kvorum-npm-1.2.3.tgz");
  expect(install).toContain("oci://registry.example:5000/team/kvorum/charts/kvorum --version 1.2.3");
  expect(changes).toBe(
    "- see [this](https://github.com/owner/name/blob/v1.2.3/docs/a.md) and [that](https://etcd.io)\n  - below\n",
  );
});

test("every version needs a changelog section, and a tagged version's section must not be marked unreleased", () => {
  expect(() => notesFor("1.2.4", false)).toThrow("says nothing");
  expect(() => notesFor("1.2.30", true)).toThrow("unreleased");
  expect(notesFor("1.2.30", false)).toContain("later");
});

test("the SBOM lists Node.js, the native modules and the bundled packages, but not the tools", () => {
  const { packages: locked } = JSON.parse(readFileSync("package-lock.json", "utf8"));
  const bundled = ["pino", "yaml"].map((name) => `${name}@${locked[`node_modules/${name}`].version}`);
  const { packages, creationInfo, relationships } = JSON.parse(
    imageSbom({ architecture: "arm64", node: "26.0.0", glibc: "2.36", bundled }),
  ) as Spdx;
  const names = packages.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(["kvorum", "node", "leveldown", "@node-rs/crc32", "pino", "yaml"]));
  expect(names).not.toContain("vitest");
  const types = relationships.map(({ relationshipType }) => relationshipType);
  expect(types.filter((type) => /CONTAINS|DEV_/.test(type))).toEqual(["CONTAINS", "CONTAINS"]);
  expect(creationInfo.created).toMatch(/:\d\dZ$/);
});

test("the combined CRD file contains every CRD", () => {
  const kinds = parseAllDocuments(allCrds()).map((document) => document.get("kind"));
  expect(kinds).toEqual(readdirSync("crds").map(() => "CustomResourceDefinition"));
});

test("the checksums match the output of sha256sum", () => {
  const cwd = tempFolder();
  for (const name of ["a", "b"]) writeFileSync(join(cwd, name), name);
  expect(checksums(cwd)).toBe(
    "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb  a\n" +
      "3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d  b\n",
  );
});

const dockerfile = (image: string) =>
  `FROM --platform=$A ${image} AS build-node\nFROM ${image} AS target-node\nFROM etcd:3 AS etcd\n`;

test("pins the base image to its tag's current digest, even if it was already pinned", () => {
  const first = pinBaseImage(dockerfile("node:26"), () => Buffer.from("old"));
  expect(["node:26", parseBaseImage(first)].map(isPinned)).toEqual([false, true]);
  expect(pinBaseImage(first, (image) => Buffer.from(image === "node:26" ? "abc" : "old"))).toBe(
    dockerfile("node:26@sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
  );
});
