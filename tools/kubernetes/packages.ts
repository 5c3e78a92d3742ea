import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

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

/** The packages that build the base image. */
export const BASE_IMAGE_PACKAGES: readonly Package[] = ["buildah", "mmdebstrap", "debian-archive-keyring"];

/**
 * Installs the missing packages when running as root on Debian. Otherwise throws an error that explains how to install
 * them.
 */
export function requirePackages(only?: readonly Package[]): void {
  installPackages(missingPackages().filter((name) => only?.includes(name as Package) ?? true));
}

/** Like `requirePackages`, for another program whose Debian package has the same name. */
export function requireDebianProgram(name: string): void {
  if (!isInstalled(name)) installPackages([name]);
}

function installPackages(missing: readonly string[]): void {
  if (missing.length === 0) return;
  const command = `apt-get install --yes --no-install-recommends ${missing.join(" ")}`;
  if (process.getuid?.() !== 0) throw new Error(`Debian packages are missing; type: sudo ${command}`);
  if (!isInstalled("apt-get"))
    throw new Error(`apt-get is not available: install the equivalents of these Debian packages: ${missing.join(" ")}`);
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
