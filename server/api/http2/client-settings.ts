import { ConnectionError, ErrorCode } from "./error-code.ts";
import { MAX_FRAME_BYTES, MAX_WINDOW_BYTES } from "./frame.ts";

/** The identifiers of settings (RFC 9113, section 6.5.2). */
export const Setting = {
  HEADER_TABLE_SIZE: 1,
  ENABLE_PUSH: 2,
  MAX_CONCURRENT_STREAMS: 3,
  INITIAL_WINDOW_SIZE: 4,
  MAX_FRAME_SIZE: 5,
  MAX_HEADER_LIST_SIZE: 6,
} as const;

const ENTRY_BYTES = 6;

/** Calls `apply` for each setting in a frame, in order. Throws a `ConnectionError` for an invalid value. */
export function readSettings(payload: Uint8Array, apply: (setting: number, value: number) => void): void {
  if (payload.length % ENTRY_BYTES !== 0)
    throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "truncated SETTINGS frame");
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  for (let offset = 0; offset < payload.length; offset += ENTRY_BYTES) {
    const setting = view.getUint16(offset);
    const value = view.getUint32(offset + 2);
    validateSetting(setting, value);
    apply(setting, value);
  }
}

function validateSetting(setting: number, value: number): void {
  if (setting === Setting.ENABLE_PUSH && value > 1)
    throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "SETTINGS_ENABLE_PUSH is neither 0 nor 1");
  if (setting === Setting.INITIAL_WINDOW_SIZE && value > MAX_WINDOW_BYTES)
    throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "SETTINGS_INITIAL_WINDOW_SIZE too large");
  if (setting === Setting.MAX_FRAME_SIZE && (value < MAX_FRAME_BYTES || value > 0xff_ffff))
    throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "SETTINGS_MAX_FRAME_SIZE out of range");
}

/** Encodes the payload of a SETTINGS frame. */
export function settingsPayload(settings: readonly (readonly [setting: number, value: number])[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(settings.length * ENTRY_BYTES));
  for (const [i, [setting, value]] of settings.entries()) {
    view.setUint16(i * ENTRY_BYTES, setting);
    view.setUint32(i * ENTRY_BYTES + 2, value);
  }
  return new Uint8Array(view.buffer);
}
