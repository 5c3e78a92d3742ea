import { concatBytes } from "#/server/lib/base/bytes.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Disk, DiskFile, DiskLock } from "#/server/lib/ports/disk.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";

/** The unit that a real disk writes atomically. */
const SECTOR_BYTES = 512;

/** A change to a file since its last sync. A file keeps these in order. */
type Change =
  | { readonly kind: "write"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "size"; readonly size: number };

interface FileNode {
  readonly kind: "file";
  synced: Uint8Array;
  current: Uint8Array;
  unsynced: Change[];
}

interface FolderNode {
  readonly kind: "folder";
  synced: Map<string, Node>;
  current: Map<string, Node>;
}

type Node = FileNode | FolderNode;

/** A rename from one folder to another, of which neither has been synced since. */
interface Move {
  readonly source: FolderNode;
  readonly target: FolderNode;
  readonly name: string;
  readonly node: Node;
}

/** Called before every operation; it may throw to make the operation fail, or return a promise to make it wait. */
export type DiskHook = (operation: string, path: string) => Promise<void> | void;

/**
 * An in-memory disk that models a power failure. A file's content is durable as of its last datasync, and a folder's
 * entries as of its last syncFolder. Later changes may or may not survive.
 */
export class SimulatedDisk implements Disk {
  readonly #root: FolderNode;
  readonly #locks = new Set<string>();
  #moves: Move[] = [];
  #isDead = false;
  hook: DiskHook | undefined;

  constructor(root: FolderNode = newFolder()) {
    this.#root = root;
  }

  /**
   * Simulates a power failure and returns the disk as the next process finds it. This instance then rejects every
   * operation.
   *
   * Without `random`, all unsynced changes are lost. With `random`, each folder keeps either its old or its new
   * entries. Each file keeps a random prefix of its unsynced changes. If the next change is a write, some of its
   * sectors may survive too.
   */
  cutPower(random?: Random): SimulatedDisk {
    this.#isDead = true;
    recoverFolder(this.#root, random);
    // A journaling file system never loses both names of a renamed folder.
    for (const { source, target, name, node } of this.#moves) {
      if ([source, target].some(({ current }) => [...current.values()].includes(node))) continue;
      if (node.kind === "folder") recoverFolder(node, random);
      for (const entries of [target.current, target.synced]) entries.set(name, node);
    }
    return new SimulatedDisk(this.#root);
  }

  /** Returns an independent copy of the disk. */
  copy(): SimulatedDisk {
    const [root, moves] = structuredClone([this.#root, this.#moves] as const);
    const copy = new SimulatedDisk(root);
    copy.#moves = moves;
    return copy;
  }

  /** Returns the size of each file in a folder by its path. It does not run the hook. */
  fileSizes(path: string): Map<string, number> {
    const entries = [...this.#folder("list", path).current];
    return new Map(
      entries.flatMap(([name, node]) => (node.kind === "file" ? [[`${path}/${name}`, node.current.length]] : [])),
    );
  }

  async open(path: string, mode: "create" | "write" | "existing" | "read"): Promise<DiskFile> {
    await this.#beforeOperation("open", path);
    const { folder, name } = this.#parent("open", path);
    let node = folder.current.get(name);
    if (node && mode === "create") throw failure("open", path, "EEXIST");
    if (!node) {
      if (mode === "existing" || mode === "read") throw failure("open", path, "ENOENT");
      node = { kind: "file", synced: new Uint8Array(), current: new Uint8Array(), unsynced: [] };
      folder.current.set(name, node);
    }
    if (node.kind === "folder") throw failure("open", path, "EISDIR");
    return this.#file(path, node);
  }

  #file(path: string, node: FileNode): DiskFile {
    const guard = (operation: string): Promise<void> => this.#beforeOperation(operation, path);
    return {
      path,
      async write(buffers, position) {
        await guard("write");
        apply(node, { kind: "write", position, bytes: concatBytes(buffers) });
      },
      async writeSynced(bytes, position) {
        await guard("write");
        const change: Change = { kind: "write", position, bytes: bytes.slice() };
        apply(node, change);
        await guard("datasync");
        // Only this write becomes durable. Writes to other ranges stay unsynced.
        node.synced = contentAfter(node.synced, change);
        node.unsynced = node.unsynced.filter((other) => !isWithin(other, position, bytes.length));
      },
      fillHole: () => guard("fillHole"),
      async read(position, length, into) {
        await guard("read");
        const bytes = node.current.slice(position, position + length);
        if (!into) return bytes;
        into.set(bytes);
        return into.subarray(0, bytes.length);
      },
      async datasync() {
        const changes = node.unsynced.length;
        await guard("datasync");
        for (const change of node.unsynced.splice(0, changes)) node.synced = contentAfter(node.synced, change);
      },
      async size() {
        await guard("size");
        return node.current.length;
      },
      async allocate(size) {
        await guard("allocate");
        if (size > node.current.length) apply(node, { kind: "size", size });
      },
      async truncate(size) {
        await guard("truncate");
        apply(node, { kind: "size", size });
      },
      close: () => guard("close"),
    };
  }

  async list(path: string): Promise<readonly string[]> {
    await this.#beforeOperation("list", path);
    return [...this.#folder("list", path).current.keys()].toSorted();
  }

  async exists(path: string): Promise<boolean> {
    await this.#beforeOperation("exists", path);
    let node: Node | undefined = this.#root;
    for (const name of pathSegments(path)) node = node?.kind === "folder" ? node.current.get(name) : undefined;
    return node !== undefined;
  }

  async makeFolder(path: string): Promise<void> {
    await this.#beforeOperation("makeFolder", path);
    let folder = this.#root;
    for (const name of pathSegments(path)) {
      const next: Node = folder.current.get(name) ?? newFolder();
      if (next.kind === "file") throw failure("makeFolder", path, "ENOTDIR");
      folder.current.set(name, next);
      folder = next;
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#beforeOperation("rename", from);
    const source = this.#parent("rename", from);
    const node = source.folder.current.get(source.name);
    if (!node) throw failure("rename", from, "ENOENT");
    const target = this.#parent("rename", to);
    const replaced = target.folder.current.get(target.name);
    if (replaced?.kind === "folder" && replaced.current.size > 0) throw failure("rename", from, "ENOTEMPTY");
    source.folder.current.delete(source.name);
    target.folder.current.set(target.name, node);
    if (node.kind === "folder" && source.folder !== target.folder && source.folder.synced.get(source.name) === node)
      this.#moves.push({ source: source.folder, target: target.folder, name: target.name, node });
  }

  async remove(path: string): Promise<void> {
    await this.#beforeOperation("remove", path);
    if (await this.exists(path)) {
      const { folder, name } = this.#parent("remove", path);
      folder.current.delete(name);
    }
  }

  async syncFolder(path: string): Promise<void> {
    await this.#beforeOperation("syncFolder", path);
    const folder = this.#folder("syncFolder", path);
    folder.synced = new Map(folder.current);
    this.#moves = this.#moves.filter(({ source, target }) => source !== folder && target !== folder);
  }

  async lock(path: string): Promise<DiskLock> {
    await this.#beforeOperation("lock", path);
    if (this.#locks.has(path)) throw new DiskError("lock", path, "held by another process");
    this.#locks.add(path);
    return { release: async () => void this.#locks.delete(path) };
  }

  async #beforeOperation(operation: string, path: string): Promise<void> {
    await this.hook?.(operation, path);
    if (this.#isDead) throw failure(operation, path, "EIO");
  }

  #folder(operation: string, path: string): FolderNode {
    let node: Node | undefined = this.#root;
    for (const name of pathSegments(path)) node = node?.kind === "folder" ? node.current.get(name) : undefined;
    if (node?.kind !== "folder") throw failure(operation, path, node ? "ENOTDIR" : "ENOENT");
    return node;
  }

  #parent(operation: string, path: string): { folder: FolderNode; name: string } {
    const names = pathSegments(path);
    const name = names.pop();
    if (name === undefined) throw failure(operation, path, "EISDIR");
    return { folder: this.#folder(operation, names.join("/")), name };
  }
}

function recoverFolder(folder: FolderNode, random: Random | undefined): void {
  if (!random || random.below(2) === 0) folder.current = new Map(folder.synced);
  folder.synced = new Map(folder.current);
  for (const node of folder.current.values()) {
    if (node.kind === "folder") recoverFolder(node, random);
    else recoverFile(node, random);
  }
}

function recoverFile(node: FileNode, random: Random | undefined): void {
  const unsynced = node.unsynced;
  node.unsynced = [];
  if (random) {
    const survivingCount = random.below(unsynced.length + 1);
    for (const change of unsynced.slice(0, survivingCount)) node.synced = contentAfter(node.synced, change);
    const torn = unsynced[survivingCount];
    if (torn?.kind === "write") node.synced = tornWrite(node.synced, torn.position, torn.bytes, random);
  }
  node.current = node.synced.slice();
}

/**
 * Applies part of a write: either its first sectors or a random subset, because disks may reorder sectors within one
 * write.
 */
function tornWrite(content: Uint8Array, position: number, bytes: Uint8Array, random: Random): Uint8Array {
  const firstBoundary = SECTOR_BYTES - (position % SECTOR_BYTES);
  const boundaries = [0];
  for (let boundary = firstBoundary; boundary < bytes.length; boundary += SECTOR_BYTES) boundaries.push(boundary);
  const inOrder = random.below(2) === 0;
  const count = random.below(boundaries.length + 1);
  let torn = content;
  for (const [i, boundary] of boundaries.entries()) {
    if (inOrder ? i >= count : random.below(2) === 0) continue;
    torn = contentAfter(torn, {
      kind: "write",
      position: position + boundary,
      bytes: bytes.subarray(boundary, boundaries[i + 1]),
    });
  }
  return torn;
}

function isWithin(change: Change, position: number, length: number): boolean {
  return (
    change.kind === "write" && change.position >= position && change.position + change.bytes.length <= position + length
  );
}

function apply(node: FileNode, change: Change): void {
  node.unsynced.push(change);
  node.current = contentAfter(node.current, change);
}

/** Returns the content after a change. It modifies the buffer in place if the size stays the same. */
function contentAfter(content: Uint8Array, change: Change): Uint8Array {
  const size = change.kind === "size" ? change.size : Math.max(content.length, change.position + change.bytes.length);
  let next = content;
  if (size !== content.length) {
    next = new Uint8Array(size);
    next.set(content.subarray(0, size));
  }
  if (change.kind === "write") next.set(change.bytes, change.position);
  return next;
}

function newFolder(): FolderNode {
  return { kind: "folder", synced: new Map(), current: new Map() };
}

function pathSegments(path: string): string[] {
  return path.split("/").filter((name) => name !== "");
}

function failure(operation: string, path: string, code: string): DiskError {
  return new DiskError(operation, path, Object.assign(new Error(code), { code }));
}
