import { join } from "node:path";
import { etcdDatabasePath } from "./safeguards/etcd-guard.ts";

/** The paths of one member's data. */
export interface DataFolder {
  readonly root: string;
  readonly member: string;
  readonly wal: string;
  /** The folder for incoming and outgoing snapshots. */
  readonly snapshots: string;
  /** The folder that holds the store. It has the path of etcd's database, which backup scripts copy. */
  readonly stores: string;
}

/** Returns the paths in a data directory. The WAL may be outside it. */
export function dataFolder(root: string, walFolder: string | undefined): DataFolder {
  return dataFolderAt(root, join(root, "member"), walFolder);
}

/** Like `dataFolder`, for a member folder that does not have its final name yet. */
export function dataFolderAt(root: string, member: string, walFolder: string | undefined): DataFolder {
  const snapshots = join(member, "snap");
  return { root, member, wal: walFolder || join(member, "wal"), snapshots, stores: etcdDatabasePath({ snapshots }) };
}

/** Returns the path of the lock that a member holds in its data directory, and in the folder of its WAL. */
export function lockPath(folder: string): string {
  return join(folder, "lock");
}

/** Returns the folder that a restore builds. Once complete, it is renamed to the member folder. */
export function restoringFolder(root: string): string {
  return join(root, "member.restoring");
}
