namespace ActorQuorum.Cli.Bench;

/// <summary>The frame types of HTTP/2 (RFC 9113 §6).</summary>
internal enum FrameKind
{
    Data = 0,

    Headers = 1,

    ResetStream = 3,

    Settings = 4,

    Ping = 6,

    GoAway = 7,

    WindowUpdate = 8,
}
