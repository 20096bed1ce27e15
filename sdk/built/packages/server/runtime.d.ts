/** Reports whether concurrent requests may share promises and I/O. Workers and other edge runtimes forbid that. */
export declare function canShare(): boolean;
