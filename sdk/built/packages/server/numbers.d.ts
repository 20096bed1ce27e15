/** Reports whether a rounded number has lost more than a part of its fraction, or is in an array, whose items move. */
export declare const hasFragileNumber: (holder: object, inArray?: boolean) => boolean;
/** Marks the rounded numbers that a field's new value still has in their places, for `withDigits`. */
export declare function unround(value: unknown, holder: any, field: string): unknown;
/** Replaces the marks of `unround` in a JSON text with the digits that the servers have. */
export declare const withDigits: (json: string) => string;
