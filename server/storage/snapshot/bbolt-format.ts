/**
 * The bbolt file format (v1.4). A file consists of equally sized pages, and numbers are little-endian. Pages 0 and 1
 * are meta pages, which point to the root of a tree of buckets. A page may overflow into the following pages. Each page
 * holds a header, then its elements, then the keys and values that they point to.
 */

/** The page size that Kvorum always writes. etcd uses it on most machines. */
export const PAGE_BYTES = 4096;
/** Page header: id u64, flags u16, count u16, overflow u32. */
export const PAGE_HEADER_BYTES = 16;
/** Leaf element: flags u32, position u32, key size u32, value size u32. Branch: position, key size, page id u64. */
export const ELEMENT_BYTES = 16;
/** Value of a bucket in the root tree: page id of its root u64, sequence u64. */
export const BUCKET_HEADER_BYTES = 16;
/** A leaf element with this flag is a bucket. */
export const BUCKET_FLAG = 1;
/** The maximum number of elements that a page's count field allows. */
export const MAX_ELEMENTS = 0xfffe;

/** The page types. */
export const PageFlag = { Branch: 0x01, Leaf: 0x02, Meta: 0x04 } as const;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
/** Indicates that the file has no freelist. etcd does not persist one, and bbolt rebuilds it when it opens the file. */
const NO_FREELIST = 0xffffffffffffffffn;
const META_BYTES = 80;
const CHECKSUM_START = 16;
const CHECKSUM_END = 72;
/** Kvorum's mark in the unused part of the first meta page: this magic number u32, then `firstRecordPage` u64. */
const STREAM_MAGIC = 0x6b766f31;
const STREAM_MARK_START = 512;

/** The contents of a meta page. */
export interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  /** The number of pages, which is also the first page ID that was never used. */
  readonly pages: number;
  readonly transaction: number;
}

/** Encodes the meta page with the given page ID. */
export function encodeMeta(id: number, meta: Meta): Uint8Array {
  const bytes = new Uint8Array(meta.pageBytes);
  const view = new DataView(bytes.buffer);
  writePageHeader(view, 0, { id, flags: PageFlag.Meta, count: 0, overflow: 0 });
  view.setUint32(16, MAGIC, true);
  view.setUint32(20, VERSION, true);
  view.setUint32(24, meta.pageBytes, true);
  setUint64(view, 32, meta.root);
  view.setBigUint64(48, NO_FREELIST, true);
  setUint64(view, 56, meta.pages);
  setUint64(view, 64, meta.transaction);
  view.setBigUint64(72, fnv1a(bytes, CHECKSUM_START, CHECKSUM_END), true);
  return bytes;
}

/** Decodes a meta page. Returns undefined if the bytes are not a valid meta page. */
export function decodeMeta(bytes: Uint8Array): Meta | undefined {
  if (bytes.length < META_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (view.getUint32(16, true) !== MAGIC || view.getUint32(20, true) !== VERSION) return undefined;
  if (view.getBigUint64(72, true) !== fnv1a(bytes, CHECKSUM_START, CHECKSUM_END)) return undefined;
  return {
    pageBytes: view.getUint32(24, true),
    root: getUint64(view, 32),
    pages: getUint64(view, 56),
    transaction: getUint64(view, 64),
  };
}

/**
 * The layout of a database whose records can be read while it arrives. Its pages are consecutive, apart from unused
 * pages before the root, which comes last. The leaves of the bucket `key` are in key order.
 */
export interface StreamLayout {
  readonly root: number;
  readonly pages: number;
  /** The first page after the buckets that precede the bucket `key`. */
  readonly firstRecordPage: number;
}

/** Marks an encoded meta page as that of a database with a `StreamLayout`. bbolt ignores the mark, and never copies it. */
export function markStreamLayout(metaPage: Uint8Array, firstRecordPage: number): void {
  const view = new DataView(metaPage.buffer, metaPage.byteOffset);
  view.setUint32(STREAM_MARK_START, STREAM_MAGIC, true);
  setUint64(view, STREAM_MARK_START + 4, firstRecordPage);
}

/** Decodes the layout from a database's first page. Returns undefined if the page is invalid or has no mark. */
export function decodeStreamLayout(metaPage: Uint8Array): StreamLayout | undefined {
  const meta = decodeMeta(metaPage);
  if (meta?.pageBytes !== PAGE_BYTES || metaPage.length < PAGE_BYTES) return undefined;
  const view = new DataView(metaPage.buffer, metaPage.byteOffset);
  if (view.getUint32(STREAM_MARK_START, true) !== STREAM_MAGIC) return undefined;
  return { root: meta.root, pages: meta.pages, firstRecordPage: getUint64(view, STREAM_MARK_START + 4) };
}

/** The header of a page. */
export interface PageHeader {
  readonly id: number;
  readonly flags: number;
  readonly count: number;
  /** The number of additional pages that this page occupies. */
  readonly overflow: number;
}

/** Writes a page header at a position. */
export function writePageHeader(view: DataView, offset: number, header: PageHeader): void {
  setUint64(view, offset, header.id);
  view.setUint16(offset + 8, header.flags, true);
  view.setUint16(offset + 10, header.count, true);
  view.setUint32(offset + 12, header.overflow, true);
}

/** Reads the page header at a position. */
export function readPageHeader(view: DataView, offset: number): PageHeader {
  return {
    id: getUint64(view, offset),
    flags: view.getUint16(offset + 8, true),
    count: view.getUint16(offset + 10, true),
    overflow: view.getUint32(offset + 12, true),
  };
}

/** Reads a page ID or count. Values above 2^53 lose precision, but are still out of range for any file. */
export function getUint64(view: DataView, offset: number): number {
  return view.getUint32(offset + 4, true) * 0x100000000 + view.getUint32(offset, true);
}

/** Writes a page ID or count. */
export function setUint64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value % 0x100000000, true);
  view.setUint32(offset + 4, Math.floor(value / 0x100000000), true);
}

/** Computes the 64-bit FNV-1a checksum of a meta page. */
function fnv1a(bytes: Uint8Array, from: number, to: number): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let i = from; i < to; i++) hash = BigInt.asUintN(64, (hash ^ BigInt(bytes[i] ?? 0)) * 0x100000001b3n);
  return hash;
}
