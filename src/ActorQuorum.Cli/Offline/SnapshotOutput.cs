using System.Security.Cryptography;
using ActorQuorum.Cli.Invocation;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Passes a snapshot to standard output. It holds back the hash at the end until it has verified it, so a damaged snapshot is never
/// complete.
/// </summary>
internal sealed class SnapshotOutput : IDisposable
{
    private const int StandardOutput = 1;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    /// <summary>The console's own stream ignores a closed pipe on Unix.</summary>
    private readonly Stream _output = OperatingSystem.IsWindows()
        ? Console.OpenStandardOutput()
        : new FileStream(new SafeFileHandle(StandardOutput, ownsHandle: false), FileAccess.Write, bufferSize: 0);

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

    /// <exception cref="CommandFailedException">The snapshot is damaged or incomplete.</exception>
    public void Complete()
    {
        if (!_hash.GetHashAndReset().AsSpan().SequenceEqual(_held))
            throw new CommandFailedException(ExitCode.Failed, "the snapshot is damaged or incomplete. Discard the output, and try again.");
        Write(_held);
    }

    public void Dispose()
    {
        _hash.Dispose();
        _output.Dispose();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _output.Write(bytes);
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(ExitCode.Failed, $"cannot write the snapshot to standard output: {failure.Message}", failure);
        }
    }
}
