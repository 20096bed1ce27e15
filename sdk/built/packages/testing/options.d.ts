/** Refuses options that a function would otherwise ignore, such as a misspelt `policy`. */
export declare function checkOptions(call: string, options: unknown, known: string[]): void;
