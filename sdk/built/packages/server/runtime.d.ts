/** Reports whether concurrent requests may share promises and I/O. Workers and other edge runtimes forbid that. */
export declare function canShare(): boolean;
/** Runs a function in the asynchronous context of another call. */
export type InContext = <T>(run: () => T) => T;
/** Captures what every `AsyncLocalStorage` has now. An import would keep the package from loading outside of Node. */
export declare function captureContext(): InContext;
