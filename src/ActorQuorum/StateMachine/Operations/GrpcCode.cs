namespace ActorQuorum.StateMachine.Operations;

/// <summary>The gRPC status codes that a <see cref="Rejection"/> can have.</summary>
internal static class GrpcCode
{
    public const int InvalidArgument = 3;
    public const int NotFound = 5;
    public const int PermissionDenied = 7;
    public const int ResourceExhausted = 8;
    public const int FailedPrecondition = 9;
    public const int OutOfRange = 11;
    public const int NotImplemented = 12;
    public const int Internal = 13;
    public const int Unavailable = 14;
    public const int DataLoss = 15;
    public const int Unauthenticated = 16;
}
