import { type Token } from '../client/index.js';
import type { TokenSourceConfigurable, TokenSourceFetchOptions, TokenSourceFixed } from 'livekit-client';
export interface TokenProps {
    /**
     * The access token that `LiveKitRoom` gets, or what makes one: a function, or LiveKit's `TokenSource`. It names the
     * room and this person. Without a token, `fallback` is shown.
     */
    token: Token | TokenSourceFixed | TokenSourceConfigurable | undefined;
    /** What a `TokenSource` is asked for. Give the same options as `useSession`. */
    tokenOptions?: TokenSourceFetchOptions;
    /** A function or a `TokenSource` is asked again whenever this value changes, for example after a new login. */
    tokenKey?: string | number | boolean | null;
}
/** Reports whether the app's source has said that there will be no token, so that it must not be asked again. */
export declare const isStop: (error: unknown) => boolean;
/** Asks the app for a token. Rejects if the result is no access token, or if there is none in time. */
export declare function getToken({ token, tokenOptions }: TokenProps): Promise<string>;
