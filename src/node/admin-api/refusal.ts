/** The response to a request that was refused or failed. */
export interface ErrorResponse {
  readonly error: {
    readonly message: string;
    readonly remedy?: string;
    /**
     * `E2D_CONTROL_DENIED` if the caller is not authorized, `E2D_NOT_READY` if the node is not
     * ready yet.
     */
    readonly code?: string;
    /** Set if this e2d does not have the method. */
    readonly isUnknownMethod?: true;
  };
}

export function refusal(
  message: string,
  details: Omit<ErrorResponse['error'], 'message'> = {},
): ErrorResponse {
  return { error: { message, ...details } };
}
