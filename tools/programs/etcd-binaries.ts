import { join } from "node:path";
import { hostArchitecture, type Architecture } from "../release/architecture.ts";
import { etcdRelease } from "../downloads/released-file.ts";
import { debianFiles } from "./debian-files.ts";
import { goBinaries, goBinary, goModuleSource, type GoModule } from "./go-binaries.ts";
import { PINS } from "../pins.ts";

const SETTING = process.env["KVORUM_ETCD"] ?? "";

/** The etcd release that Kvorum is compared with. */
export const ETCD: string = selectEtcdRelease(`v${PINS.etcd36.version}`, SETTING);
/** The release whose load generator the benchmarks use. */
const BENCHMARK = `v${PINS.etcdRootModule.version}`;
/** The etcd release that `--compatibility=3.7` is compared with. */
export const NEWER_ETCD: string = selectEtcdRelease(`v${PINS.etcd37.version}`, SETTING);
const ETCD_WITH_V2 = `v${PINS.etcd35.version}`;

const MODULES: readonly GoModule[] = [
  {
    name: "etcd",
    toolchain: PINS.goOfEtcd.version,
    require: ["server", "etcdctl", "etcdutl"].map((part) => `go.etcd.io/etcd/${part}/v3@${ETCD}`),
    releaseLayout: etcdRelease(ETCD),
    builds: [
      { name: "etcd", path: "go.etcd.io/etcd/server/v3" },
      { name: "etcdctl", path: "go.etcd.io/etcd/etcdctl/v3" },
      { name: "etcdutl", path: "go.etcd.io/etcd/etcdutl/v3" },
    ],
  },
  {
    name: "benchmark",
    require: [`go.etcd.io/etcd/v3@${BENCHMARK}`],
    builds: [{ name: "benchmark", path: "go.etcd.io/etcd/v3/tools/benchmark" }],
  },
];

const ETCD_WITH_V2_MODULE: GoModule = {
  name: "etcd-3.5",
  toolchain: PINS.goOfEtcd.version,
  require: [`go.etcd.io/etcd/server/v3@${ETCD_WITH_V2}`],
  releaseLayout: (_, architecture) => etcdRelease(ETCD_WITH_V2)("etcd", architecture),
  builds: [{ name: "etcd-3.5", path: "go.etcd.io/etcd/server/v3" }],
};

/**
 * Returns the folder with etcd, etcdctl, etcdutl and benchmark. Missing programs are downloaded or built, and then
 * cached.
 */
export function etcdBinaries(): string {
  return goBinaries(MODULES);
}

/**
 * Like `etcdBinaries`, but omits the load generator, which is not part of any release and must be built from source.
 */
export function releasedEtcdBinaries(): string {
  return goBinaries(MODULES.filter(({ releaseLayout }) => releaseLayout !== undefined));
}

/** Returns the path of the etcdctl that Kvorum is compared with, without fetching the other programs. */
export function etcdctlBinary(): string {
  return goBinary(MODULES, "etcdctl");
}

/** Returns the path of the etcdctl that the image contains and the kubectl plugin runs. */
export function shippedEtcdctl(architecture: Architecture | undefined = hostArchitecture): string {
  const release = `v${PINS.etcdctl.version}`;
  const module: GoModule = {
    name: `etcdctl-${architecture ?? process.arch}`,
    hasOwnFolder: true,
    ...(architecture !== undefined && architecture !== hostArchitecture && { architecture }),
    require: [`go.etcd.io/etcd/etcdctl/v3@${release}`],
    releaseLayout: etcdRelease(release),
    builds: [{ name: "etcdctl", path: "go.etcd.io/etcd/etcdctl/v3" }],
  };
  return goBinary([module], "etcdctl");
}

/** Returns the path of etcd 3.5, which can act as a v2 discovery service with --enable-v2. */
export function etcdWithV2(): string {
  return join(goBinaries([ETCD_WITH_V2_MODULE]), "etcd-3.5");
}

const ETCD_3_7: GoModule = {
  name: "etcd-3.7",
  toolchain: PINS.goOfEtcd.version,
  require: ["server", "etcdctl"].map((part) => `go.etcd.io/etcd/${part}/v3@${NEWER_ETCD}`),
  releaseLayout: (name, architecture) => etcdRelease(NEWER_ETCD)(name.replace("-3.7", ""), architecture),
  builds: [
    { name: "etcd-3.7", path: "go.etcd.io/etcd/server/v3" },
    { name: "etcdctl-3.7", path: "go.etcd.io/etcd/etcdctl/v3" },
  ],
};

/** Returns the path of a program of etcd 3.7. */
export function etcd37(name: "etcd" | "etcdctl"): string {
  return goBinary([ETCD_3_7], `${name}-3.7`);
}

const ETCDUTL_3_7: GoModule = {
  name: "etcdutl-3.7",
  require: [`go.etcd.io/etcd/etcdutl/v3@${NEWER_ETCD}`],
  releaseLayout: (_, architecture) => etcdRelease(NEWER_ETCD)("etcdutl", architecture),
  builds: [{ name: "etcdutl-3.7", path: "go.etcd.io/etcd/etcdutl/v3" }],
};

/** Returns the path of the etcdutl of etcd 3.7. */
export function etcdutl37(): string {
  return goBinary([ETCDUTL_3_7], "etcdutl-3.7");
}

const EARLY_3_5 = `v${PINS.earlyEtcd35.version}`;

/** Returns the path of a program of etcd 3.5.21. */
export function earlyEtcd35(name: "etcd" | "etcdutl"): string {
  const module: GoModule = {
    name: "etcd-3.5.21",
    hasOwnFolder: true,
    require: ["server", "etcdutl"].map((part) => `go.etcd.io/etcd/${part}/v3@${EARLY_3_5}`),
    releaseLayout: etcdRelease(EARLY_3_5),
    builds: [
      { name: "etcd", path: "go.etcd.io/etcd/server/v3" },
      { name: "etcdutl", path: "go.etcd.io/etcd/etcdutl/v3" },
    ],
  };
  return goBinary([module], name);
}

/** Returns the path of a program of etcd 3.4, which Debian 12 and Ubuntu 24.04 have. */
export function etcd34(name: "etcd" | "etcdctl"): string {
  return debianFiles([name === "etcd" ? "etcd-server" : "etcd-client"], `usr/bin/${name}`);
}

/** Returns the path of bbolt's own tool. */
export function bboltBinary(): string {
  const builds = [{ name: "bbolt", path: "go.etcd.io/bbolt/cmd/bbolt" }];
  return goBinary([{ name: "bbolt", require: [`go.etcd.io/bbolt@v${PINS.bbolt.version}`], builds }], "bbolt");
}

/** Returns the source folder of etcd's root module, which contains the sample configuration file. */
export function etcdSource(): string {
  return goModuleSource(`go.etcd.io/etcd/v3@${BENCHMARK}`);
}

/** Returns the release of the same minor version that a value of KVORUM_ETCD lists, or else the pinned one. */
export function selectEtcdRelease(pinned: string, setting: string): string {
  const releases = setting === "" ? [] : setting.split(",").map((version) => `v${version}`);
  if (!releases.every((release) => /^v3\.[67]\.\d+$/.test(release)))
    throw new Error(`KVORUM_ETCD=${setting} is not valid: list releases of etcd 3.6 or 3.7, such as 3.6.18,3.7.5`);
  return releases.find((release) => release.startsWith(pinned.replace(/\d+$/, ""))) ?? pinned;
}
