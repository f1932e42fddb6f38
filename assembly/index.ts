/** The engine's exports. `src/engine/exports.ts` documents them. */
export { setCeiling } from "./base/ceiling";
export { clientArrivedBytes, clientCommandsRun, clientConsumed, clientNew } from "./base/client";
export {
  clearEvents,
  clearReplies,
  copyUncopiedReply,
  framePtr,
  inputPtr,
  memoryBesideReplies,
  publishFrame,
  replyReserve,
  replyTrim,
  scratchPtr,
  setSetting,
} from "./base/frame";
export { isMemoryLimited, limitMemory, memoryMax, purgeLength, takePurgeable } from "./base/pages";
export { setSystemPage } from "./base/residency";
export { commandStatsPtr, errorStatsPtr, resetErrorStats, statsPtr } from "./base/stats";
export { addCommand, clearCommands } from "./command-table";
export { execute, resume, serveBlocked, skipBlocked } from "./execution/dispatch";
export { park } from "./execution/input";
export {
  clientSetPermissions,
  deniedArgument,
  keyPermitsPtr,
  permissionsCheck,
  permissionsFree,
  permissionsNew,
} from "./execution/permissions";
export { repeat } from "./execution/repeat";
export { revealedOffset } from "./execution/reply-slots";
export {
  scriptBegin,
  scriptCall,
  scriptContinue,
  scriptDatabase,
  scriptEnd,
  scriptEndWithReply,
  scriptHasWritten,
  scriptReplyRoom,
  scriptReserve,
  scriptShowCaller,
} from "./execution/script-calls";
export { scriptDeclare } from "./execution/script-flags";
export {
  averageTtl,
  clientFree,
  clientReset,
  clientSetFlag,
  countKeysInSlot,
  deleteKeysInSlot,
  evictMore,
  expireCycle,
  expireCycleExamined,
  expireCycleHasFieldsLeft,
  expiresCount,
  init,
  keyCount,
  listKeysInSlot,
  recoverMemory,
  resizeTables,
  tableBytes,
} from "./host-calls";
export { readyType } from "./keyspace/blocking";
export { shiftBegin, shiftedCount, shiftNext, unshiftedCount } from "./keyspace/expiry-shift";
export { flush, lazyFree } from "./keyspace/flush";
export { takeLatestGivenExpiry } from "./keyspace/given-lives";
export { countHeldKeys, holdExpired, setHoldFirm } from "./keyspace/held-keys";
export { hideSlots } from "./keyspace/hidden-slots";
export {
  clearJournal,
  journalAppend,
  journalDatabase,
  journalForgetDatabase,
  journalShowComplete,
  journalWholeLength,
  setJournalTargets,
} from "./keyspace/journal";
export { journalOfSlots } from "./keyspace/journal-slots";
export { clientSetRestoring, restoringClient } from "./keyspace/restore-session";
export { slotStatesPtr } from "./keyspace/slot-states";
export { forgetWrites, markWrites } from "./keyspace/slot-writes";
export { trackingSweep, trackingSwitch, trackingTrim } from "./keyspace/tracking";
export { keySlot } from "./protocol/crc16";
export { inputLackedMemory, inputReserve } from "./protocol/query";
export { crc64 } from "./rdb/crc64";
export {
  moveBegin,
  moveEnd,
  moveExpiry,
  moveHasValkeyForm,
  moveNext,
  moveRuleKeys,
} from "./rdb/key-transfer";
export { holdsExpiringFields, snapshotLaterValues } from "./rdb/later-values";
export { loadLeftOut } from "./rdb/left-out";
export { loadBegin, loadChunk, loadEnd, loadedBytes, loadReserve } from "./rdb/load";
export { loadAdopt, loadedExpiredKeys, loadedKeys, loadedValueBytes } from "./rdb/load-keys";
export { loadAux, loadFault, loadFunctions } from "./rdb/load-report";
export { loadLinksAtEnd } from "./rdb/series-sources";
export { snapshotHoldsTooMuch, snapshotTakeHeldWrite } from "./snapshot/burden";
export { digest, digestValue } from "./snapshot/digest";
export {
  snapshotBegin,
  snapshotDropOutput,
  snapshotEnd,
  snapshotHasWaitingClient,
  snapshotNext,
  snapshotNextUrgent,
  snapshotSavedKeys,
  snapshotShowOutput,
  snapshotTotalKeys,
} from "./snapshot/snapshot";
export { inspect } from "./types/keys/inspect";
export { populate } from "./types/keys/populate";
export { defaultRulesPtr } from "./types/series/default-rules";
export { holdsBegin, holdsNext } from "./types/series/hold-report";
export { freedHolds, passTime } from "./types/series/hold-review";
export { adoptParts } from "./types/series/job";
