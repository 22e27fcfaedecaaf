using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// A new HTTP/2 connection whose first write, the client's preface, completes only when the server has responded. .NET would otherwise
/// send requests immediately, and a server that rejects the connection would look like one that executed a write and lost the response.
/// </summary>
/// <param name="inner">The connection, after the TLS handshake if there is one.</param>
/// <param name="maxWait">
/// How long to wait before sending requests anyway, because some proxies respond only after the first request.
/// </param>
/// <param name="onRead">Called with the number of bytes of each read.</param>
/// <param name="createRejection">Creates the exception for a rejected connection. It is thrown only if no request was sent.</param>
internal sealed class ConfirmedStream(Stream inner, TimeSpan maxWait, Action<int> onRead, Func<Exception?, IOException> createRejection)
    : SequentialStream
{
    // RFC 9113 §4.1: a frame header starts with three bytes for the length and one for the type.
    private const int FrameHeaderBytes = 9;
    private const int TypeOffset = 3;
    private const byte SettingsFrame = 4;
    private const byte GoAwayFrame = 7;
    private const int MaxFirstBytes = 256;

    private readonly Task<ReadOnlyMemory<byte>> _firstRead = ReadFirstAsync(inner);

    /// <summary>Completes when the preface is written, with the rejection or with null.</summary>
    private readonly TaskCompletionSource<IOException?> _rejection = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int _replayedBytes;
    private bool _isReplayed;
    private bool _hasWritten;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var reading = _isReplayed ? inner.ReadAsync(buffer, cancellationToken) : ReplayAsync(buffer, cancellationToken);
        var count = await reading.ConfigureAwait(false);
        onRead(count);
        return count;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasWritten ? inner.WriteAsync(buffer, cancellationToken) : WritePrefaceAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _rejection.TrySetResult(null);
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }

    private static async Task<ReadOnlyMemory<byte>> ReadFirstAsync(Stream stream)
    {
        var bytes = new byte[MaxFirstBytes];
        return bytes.AsMemory(0, await stream.ReadAtLeastAsync(bytes, FrameHeaderBytes, throwOnEndOfStream: false).ConfigureAwait(false));
    }

    /// <summary>A server begins with SETTINGS. A TLS node follows them with GOAWAY if the client uses plaintext.</summary>
    private static bool IsAccepted(ReadOnlySpan<byte> response)
    {
        if (response.Length < FrameHeaderBytes || response[TypeOffset] != SettingsFrame) return false;
        var nextType = FrameHeaderBytes + (int)(BinaryPrimitives.ReadUInt32BigEndian(response) >> 8) + TypeOffset;
        return nextType >= response.Length || response[nextType] != GoAwayFrame;
    }

    private async ValueTask<int> ReplayAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        // .NET reads while it writes the preface, and reports the read's error if both fail, so the read must fail with the rejection too.
        if (await _rejection.Task.WaitAsync(cancellationToken).ConfigureAwait(false) is { } rejection) throw rejection;
        var rest = (await _firstRead.WaitAsync(cancellationToken).ConfigureAwait(false))[_replayedBytes..];
        var count = Math.Min(rest.Length, buffer.Length);
        rest[..count].CopyTo(buffer);
        _replayedBytes += count;
        _isReplayed = count == rest.Length;
        return count;
    }

    private async ValueTask WritePrefaceAsync(ReadOnlyMemory<byte> preface, CancellationToken cancellationToken)
    {
        _hasWritten = true;
        var rejection = await FindRejectionAsync(preface, cancellationToken).ConfigureAwait(false);
        _rejection.TrySetResult(rejection);
        if (rejection is not null) throw rejection;
    }

    private async Task<IOException?> FindRejectionAsync(ReadOnlyMemory<byte> preface, CancellationToken cancellationToken)
    {
        try
        {
            await inner.WriteAsync(preface, cancellationToken).ConfigureAwait(false);
            var response = await _firstRead.WaitAsync(maxWait, cancellationToken).ConfigureAwait(false);
            return IsAccepted(response.Span) ? null : createRejection(null);
        }
        catch (TimeoutException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return createRejection(e);
        }
    }
}
