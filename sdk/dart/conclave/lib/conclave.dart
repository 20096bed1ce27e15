/// Shared state, locks and messages for realtime rooms. Start with `ConclaveRoom.join`.
library;

export 'src/claim.dart' show ConclaveClaim, ConclaveClaimTakeOver, ConclaveTimedClaim;
export 'src/exception.dart' show ConclaveException, ConclaveRetry;
export 'src/json.dart' show ExactNumber, decodeJson, encodeJson;
export 'src/locks.dart' show ConclaveLock;
export 'src/model.dart';
export 'src/room.dart' show ConclaveRoom;
export 'src/socket.dart';
export 'src/store.dart' show ConclaveBounds, ConclaveChange, ConclaveFenced, ConclaveStore;
export 'src/tally.dart' show ConclaveTally;
export 'src/transaction.dart' show ConclaveOperations, ConclaveTransaction;
export 'src/watch.dart' show ConclaveWatch;
