using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>Sends the responses of a watch stream. Large ones are charged to the memory budget until the client has read them.</summary>
internal sealed class WatchOutput : IDisposable
{
    private const int MaxUnflushedBytes = 32 << 10;
    private const int ChunkBytes = 16 << 10;
    private static readonly TimeSpan s_memoryRetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly IServerStreamWriter<WatchAnswer> _answers;
    private readonly PipeWriter _body;
    private readonly MemoryBudget _memory;
    private readonly TimeProvider _time;
    private readonly CancellationToken _cancellationToken;
    private int _unflushedBytes;
    private long _takenBytes;

    /// <summary><paramref name="answers"/> must write to <paramref name="body"/>, which this class flushes itself.</summary>
    public WatchOutput(
        IServerStreamWriter<WatchAnswer> answers, PipeWriter body, MemoryBudget memory, TimeProvider time,
        CancellationToken cancellationToken)
    {
        answers.WriteOptions = new(WriteFlags.BufferHint);
        (_answers, _body, _memory, _time, _cancellationToken) = (answers, body, memory, time, cancellationToken);
    }

    /// <summary>
    /// Whether the stream uses the JSON gateway. If so, responses are not written in chunks, because each must be converted as a
    /// whole. The gateway's writer handles slow clients itself.
    /// </summary>
    public bool IsJson { get; init; }

    /// <summary>Reserves memory for a response, and writes it.</summary>
    public async ValueTask SendAsync(WatchAnswer answer)
    {
        await TakeMemoryAsync(answer.SizeBytes);
        await WriteAsync(answer);
    }

    /// <summary>Writes a response whose memory is already reserved. Small responses are flushed together.</summary>
    public async ValueTask WriteAsync(WatchAnswer answer)
    {
        var sizeBytes = answer.SizeBytes;
        if (sizeBytes > MaxUnflushedBytes && !IsJson)
        {
            await WriteInChunksAsync(answer);
            return;
        }

        await _answers.WriteAsync(answer);
        _unflushedBytes += sizeBytes;
        if (_unflushedBytes > MaxUnflushedBytes) await FlushAsync();
    }

    /// <summary>Flushes a large response in pieces, so that the slow-client timeout applies to each piece separately.</summary>
    private async ValueTask WriteInChunksAsync(WatchAnswer answer)
    {
        await _answers.WriteAsync(answer with { IsHeadOnly = true });
        foreach (var field in answer.Events)
        {
            for (var written = 0; written < field.Length; written += ChunkBytes)
            {
                var chunk = field.AsMemory(written, Math.Min(ChunkBytes, field.Length - written));
                _body.Write(chunk.Span);
                _unflushedBytes += chunk.Length;
                if (_unflushedBytes > MaxUnflushedBytes) await FlushChunkAsync();
            }
        }

        await FlushAsync();
    }

    /// <summary>Waits until the client has read everything.</summary>
    /// <exception cref="StalledClientException">The client does not read its events.</exception>
    public async ValueTask FlushAsync()
    {
        if (_unflushedBytes > 0) await FlushChunkAsync();
        if (_takenBytes > 0) Dispose();
    }

    private async ValueTask FlushChunkAsync()
    {
        _unflushedBytes = 0;
        var flush = _body.FlushAsync(_cancellationToken);
        if (_takenBytes == 0 || flush.IsCompleted)
        {
            await flush;
            return;
        }

        try
        {
            await flush.AsTask().WaitAsync(SlowClientGuard.Timeout, _time);
        }
        catch (TimeoutException)
        {
            throw new StalledClientException(
                $"it read less than {MaxUnflushedBytes >> 10} KiB of events in {SlowClientGuard.Timeout.TotalSeconds} s");
        }
    }

    public bool TryTakeMemory(long sizeBytes)
    {
        if (_unflushedBytes + sizeBytes <= MemoryBudget.SmallBytes) return true;

        // Events cannot be dropped, so cap the reservation at a size that the budget can grant.
        sizeBytes = Math.Min(sizeBytes, _memory.LimitBytes / 2);
        if (!_memory.TryTake(sizeBytes)) return false;
        _takenBytes += sizeBytes;
        return true;
    }

    public async ValueTask TakeMemoryAsync(long sizeBytes)
    {
        while (!TryTakeMemory(sizeBytes)) await WaitForMemoryAsync();
    }

    public async ValueTask WaitForMemoryAsync()
    {
        // Flush first, because other streams may be waiting for the memory that this stream holds.
        if (_takenBytes > 0 || _unflushedBytes > 0) await FlushAsync();
        else await Task.Delay(s_memoryRetryDelay, _time, _cancellationToken);
    }

    public void Dispose()
    {
        _memory.Return(_takenBytes);
        _takenBytes = 0;
    }
}
