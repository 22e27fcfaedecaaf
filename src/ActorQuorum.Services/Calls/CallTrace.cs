using System.Diagnostics;
using System.Net;
using ActorQuorum.Platform.Turns;

namespace ActorQuorum.Server.Calls;

/// <summary>Notes who has sent a call, and when it passed each stage. The logs read it when the call ends.</summary>
internal sealed class CallTrace(ClientCall call) : Requester
{
    public override object? Connection => call.Client;

    /// <summary>The authenticated user, or null.</summary>
    public string? User { get; set; }

    /// <summary>The command or query. Empty if it is large, because its memory is returned before the client has read the answer.</summary>
    public ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>The keys of a large command.</summary>
    public string? Keys { get; set; }

    public int RequestBytes { get; set; }

    public int AnswerBytes { get; set; }

    /// <summary>When the whole request had arrived. Zero before that.</summary>
    public long ReceivedAt { get; private set; }

    /// <summary>When the answer or the error was known. Zero before that.</summary>
    public long AnsweredAt { get; private set; }

    public void OnReceived() => ReceivedAt = Stopwatch.GetTimestamp();

    public void OnAnswered() => AnsweredAt = Stopwatch.GetTimestamp();

    public void Reset()
    {
        User = Keys = null;
        Command = default;
        RequestBytes = AnswerBytes = 0;
        ReceivedAt = AnsweredAt = 0;
        Queued = Worked = TimeSpan.Zero;
    }
}

/// <summary>The client of a stream. Unlike a <see cref="CallTrace"/>, it stays valid after the call has ended.</summary>
internal sealed class StreamClient(IPEndPoint? address) : Requester
{
    public IPEndPoint? Address => address;

    public override object? Connection => address;
}
