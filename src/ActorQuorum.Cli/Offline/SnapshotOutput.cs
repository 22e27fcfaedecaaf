using System.Security.Cryptography;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Streams a snapshot to standard output for <c>aq snapshot save -</c>. The trailing SHA-256 hash is held back until it has been verified,
/// so that the output of a corrupt download never looks complete.
/// </summary>
internal sealed class SnapshotOutput : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    private readonly Stream _output = Open();

    private byte[] _held = [];

    public long SizeBytes { get; private set; }

    /// <exception cref="CommandFailedException">The output cannot be written.</exception>
    public ValueTask WriteAsync(ReadOnlyMemory<byte> piece)
    {
        byte[] bytes = [.. _held, .. piece.Span];
        var count = Math.Max(0, bytes.Length - SHA256.HashSizeInBytes);
        _hash.AppendData(bytes, 0, count);
        Write(bytes.AsSpan(0, count));
        _held = bytes[count..];
        SizeBytes += piece.Length;
        return ValueTask.CompletedTask;
    }

    /// <exception cref="CommandFailedException">The snapshot is corrupt or incomplete.</exception>
    public void Complete()
    {
        if (!_hash.GetHashAndReset().AsSpan().SequenceEqual(_held))
            throw new CommandFailedException("the snapshot is corrupt or incomplete. Discard the output, and try again.");
        Write(_held);
    }

    public void Dispose()
    {
        _hash.Dispose();
        _output.Dispose();
    }

    /// <summary>
    /// Opens standard output. On Unix, a pipe needs a FileStream because the console stream ignores a closed pipe, whereas a file needs the
    /// console stream because a FileStream does not advance the shared file offset.
    /// </summary>
    private static Stream Open()
    {
        if (OperatingSystem.IsWindows()) return Console.OpenStandardOutput();
        var pipe = new FileStream(Console.OpenStandardOutputHandle(), FileAccess.Write, bufferSize: 0);
        if (!pipe.CanSeek) return pipe;
        pipe.Dispose();
        return Console.OpenStandardOutput();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _output.Write(bytes);
        }
        catch (Exception failure) when (failure.IsIOError)
        {
            throw new CommandFailedException($"cannot write the snapshot to standard output: {failure.Message}", failure);
        }
    }
}
