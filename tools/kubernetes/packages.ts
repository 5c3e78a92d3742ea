import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { describeOldProgram, describeOldVersion, type OldestVersion } from "../programs/old-program.ts";

/**
 * The init process of each pod and of the node's own PID namespace. It is a static program that only reaps its
 * children.
 */
export const PAUSE_COMMAND = ["/usr/bin/catatonit", "-P"] as const;

/** The required Debian packages, each with a file whose presence shows that it is installed. */
const PACKAGES = {
  containerd: "containerd",
  runc: "runc",
  catatonit: PAUSE_COMMAND[0],
  "containernetworking-plugins": "/usr/lib/cni/ptp",
  iproute2: "ip",
  iptables: "iptables",
  conntrack: "conntrack",
  openssl: "openssl",
  buildah: "buildah",
  mmdebstrap: "mmdebstrap",
  // mmdebstrap checks Debian's packages against these keys, which Ubuntu does not install by itself.
  "debian-archive-keyring": "/usr/share/keyrings/debian-archive-keyring.gpg",
} as const satisfies Readonly<Record<string, string>>;

type Package = keyof typeof PACKAGES;

/** The packages of which some distributions have a version that is too old. Each has a program of its name. */
const OLDEST_VERSIONS: readonly OldestVersion[] = [
  { command: ["buildah", "--version"], version: "1.27", feature: "--build-context" },
  { command: ["containerd", "--version"], version: "1.6", feature: "the kubelet's API" },
  { command: ["catatonit", "--version"], version: "0.1.7", feature: "the pause mode" },
];

/** The packages that build the base image. */
export const BASE_IMAGE_PACKAGES: readonly Package[] = ["buildah", "mmdebstrap", "debian-archive-keyring"];

/**
 * Installs the missing packages when running as root on Debian. Otherwise throws an error that explains how to install
 * them. It also throws if one is too old.
 */
export function requirePackages(only?: readonly Package[]): void {
  const isWanted = (name: string): boolean => only?.includes(name as Package) ?? true;
  installPackages(missingPackages().filter(isWanted));
  const tooOld = oldPackages(isWanted);
  if (tooOld.length > 0) throw new Error(`${tooOld.join("; ")}: install a newer version`);
}

/** Returns what would make `requirePackages` fail for root, as far as it is known before an installation. */
export function packageProblems(): readonly string[] {
  const missing = missingPackages();
  return [...(missing.length === 0 || isInstalled("apt-get") ? [] : [withoutApt(missing)]), ...oldPackages(() => true)];
}

function oldPackages(isWanted: (name: string) => boolean): readonly string[] {
  const missing = missingPackages();
  return OLDEST_VERSIONS.filter(({ command: [name] }) => isWanted(name)).flatMap(
    (oldest) => (missing.includes(oldest.command[0]) ? describeOldCandidate(oldest) : describeOldProgram(oldest)) ?? [],
  );
}

function describeOldCandidate(oldest: OldestVersion): string | undefined {
  const env = { ...process.env, LC_ALL: "C" };
  const { status, stdout } = spawnSync("apt-cache", ["policy", oldest.command[0]], { env, encoding: "utf8" });
  const [candidate = ""] = (status === 0 && /Candidate: .*/.exec(stdout)) || [];
  const problem = describeOldVersion(oldest, candidate);
  return problem === undefined ? undefined : `${problem}, and apt offers no later one`;
}

function withoutApt(missing: readonly string[]): string {
  return `apt-get is not available: install the equivalents of these Debian packages: ${missing.join(" ")}`;
}

/** Like `requirePackages`, for another program whose Debian package has the same name. */
export function requireDebianProgram(name: string): void {
  if (!isInstalled(name)) installPackages([name]);
}

function installPackages(missing: readonly string[]): void {
  if (missing.length === 0) return;
  const command = `apt-get install --yes --no-install-recommends ${missing.join(" ")}`;
  if (process.getuid?.() !== 0) throw new Error(`Debian packages are missing; type: sudo ${command}`);
  if (!isInstalled("apt-get")) throw new Error(withoutApt(missing));
  console.log(`installing Debian packages: ${missing.join(" ")}`);
  // The first attempt fails if the package lists are missing or out of date.
  if (!apt(command)) {
    apt("apt-get update");
    if (!apt(command)) throw new Error(`the installation failed; run this command for details: ${command}`);
  }
}

/** Returns the Debian packages that a throwaway cluster needs and this machine lacks. */
export function missingPackages(): readonly string[] {
  return Object.entries(PACKAGES)
    .filter(([, file]) => !isInstalled(file))
    .map(([name]) => name);
}

function isInstalled(file: string): boolean {
  // The sbin folders hold administration tools, and are not on every user's PATH.
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/sbin"];
  return file.startsWith("/") ? existsSync(file) : folders.some((folder) => existsSync(join(folder, file)));
}

function apt(command: string): boolean {
  const [program = "", ...args] = command.split(" ");
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const { status } = spawnSync(program, args, { env, stdio: ["ignore", "ignore", "inherit"] });
  return status === 0;
}
