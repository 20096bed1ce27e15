/// The signatures of the 100ms types that the adapter uses.
library;

enum HMSActionResultListenerMethod { setSessionMetadataForKey, unknown }

class HMSException {
  HMSException({
    required this.message,
    required this.description,
    required this.action,
    required this.isTerminal,
    this.id,
    this.params,
    this.canRetry,
  });

  final String? id;
  final String? message;
  final String description;
  final String action;
  final bool isTerminal;
  final Map<dynamic, dynamic>? params;
  final bool? canRetry;
}

abstract class HMSKeyChangeListener {
  void onKeyChanged({required String key, required String? value});
}

abstract class HMSActionResultListener {
  void onSuccess({required HMSActionResultListenerMethod methodType, Map<String, dynamic>? arguments});

  void onException({
    required HMSActionResultListenerMethod methodType,
    Map<String, dynamic>? arguments,
    required HMSException hmsException,
  });
}

abstract class HMSSessionStore {
  Future<void> setSessionMetadataForKey({
    required String key,
    required dynamic data,
    HMSActionResultListener? hmsActionResultListener,
  });

  Future<dynamic> getSessionMetadataForKey({required String key});

  Future<HMSException?> addKeyChangeListener({
    required List<String> keys,
    required HMSKeyChangeListener hmsKeyChangeListener,
  });

  Future<HMSException?> removeKeyChangeListener({required HMSKeyChangeListener hmsKeyChangeListener});
}
