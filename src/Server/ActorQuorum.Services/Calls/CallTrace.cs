using System.Diagnostics;
using System.Net;
using ActorQuorum.Platform.ReadScheduling;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Records who made a call, its size and when it passed each stage. The slow-request log and the audit log read it when the call ends.
/// </summary>
internal sealed class CallTrace(ClientCall call) : Requester
{
    public override object? Connection => call.Client;

    /// <summary>The authenticated user, or null.</summary>
    public string? User { get; set; }

    /// <summary>
    /// The encoded command or query. It is empty for a large command, whose memory is released before the client has read the response.
    /// </summary>
    public ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>A description of the keys of a large command, kept in place of <see cref="Command"/>.</summary>
    public string? Keys { get; set; }

    public int RequestBytes { get; set; }

    public int ResponseBytes { get; set; }

    /// <summary>The timestamp at which the whole request had arrived, or zero before that.</summary>
    public long ReceivedAt { get; private set; }

    /// <summary>The timestamp at which the response or error was known, or zero before that.</summary>
    public long RespondedAt { get; private set; }

    public void OnReceived() => ReceivedAt = Stopwatch.GetTimestamp();

    public void OnResponded() => RespondedAt = Stopwatch.GetTimestamp();

    public void Reset()
    {
        User = Keys = null;
        Command = default;
        RequestBytes = ResponseBytes = 0;
        ReceivedAt = RespondedAt = 0;
        QueueTime = RunTime = TimeSpan.Zero;
    }
}

/// <summary>The client of a stream. Unlike a <see cref="CallTrace"/>, it stays valid after the call has ended.</summary>
internal sealed class StreamClient(IPEndPoint? address) : Requester
{
    public IPEndPoint? Address => address;

    public override object? Connection => address;
}
