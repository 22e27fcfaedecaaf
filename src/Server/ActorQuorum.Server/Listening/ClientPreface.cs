using System.Buffers;
using System.IO.Pipelines;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// The connection preface of an HTTP/2 client: the frames that it sends before it has received anything (RFC 9113 §3.4).
/// <see cref="GrpcFailover"/> uses it to fingerprint the client's HTTP/2 library.
/// </summary>
/// <param name="Settings">A hash of the SETTINGS frame, which differs between libraries. Zero if it is empty, null if missing.</param>
/// <param name="HasRequest">Whether a HEADERS frame follows.</param>
internal readonly record struct ClientPreface(int? Settings, bool HasRequest)
{
    private const int MagicBytes = 24;
    private const int FrameHeaderBytes = 9;
    private const int MaxBytes = 512;
    private const byte HeadersFrame = 1;
    private const byte SettingsFrame = 4;

    /// <summary>Reads until the condition holds, the time is up or the connection ends, and leaves all bytes for Kestrel.</summary>
    public static async ValueTask<ClientPreface> PeekAsync(PipeReader input, Func<ClientPreface, bool> isEnough, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout);
        ClientPreface preface = default;
        try
        {
            while (true)
            {
                var result = await input.ReadAsync(deadline.Token);
                preface = Parse(result.Buffer);

                // Stop at once if a first frame has arrived but no complete SETTINGS frame. If this loop marked those bytes as examined,
                // Kestrel would wait for more data instead of rejecting an invalid preface.
                var lacksSettings = preface.Settings is null && result.Buffer.Length >= MagicBytes + FrameHeaderBytes;
                var isDone = isEnough(preface) || lacksSettings || result.IsCompleted || result.Buffer.Length >= MaxBytes;
                input.AdvanceTo(result.Buffer.Start, isDone ? result.Buffer.Start : result.Buffer.End);
                if (isDone) return preface;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return preface;
        }
    }

    private static ClientPreface Parse(ReadOnlySequence<byte> buffer)
    {
        Span<byte> bytes = stackalloc byte[(int)Math.Min(buffer.Length, MaxBytes)];
        buffer.Slice(0, bytes.Length).CopyTo(bytes);
        int? settings = null;
        for (var frames = bytes[Math.Min(MagicBytes, bytes.Length)..]; frames.Length >= FrameHeaderBytes;)
        {
            var (length, type) = ((frames[0] << 16) | (frames[1] << 8) | frames[2], frames[3]);
            if (type == HeadersFrame) return new(settings, HasRequest: true);
            if (frames.Length < FrameHeaderBytes + length) break;
            if (type == SettingsFrame) settings ??= length == 0 ? 0 : Hash(frames.Slice(FrameHeaderBytes, length));
            frames = frames[(FrameHeaderBytes + length)..];
        }

        return new(settings, HasRequest: false);
    }

    private static int Hash(ReadOnlySpan<byte> bytes)
    {
        var hash = new HashCode();
        hash.AddBytes(bytes);
        return hash.ToHashCode();
    }
}
