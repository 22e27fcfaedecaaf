using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Server.Buffers;

namespace ActorQuorum.Server.Tests.Listening;

public sealed class PingBatchingTests
{
    private static readonly byte[] s_answer = [0, 0, 8, 6, 1, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8];
    private static readonly byte[] s_data = [0, 0, 8, 0, 1, 0, 0, 0, 1, 1, 2, 3, 4, 5, 6, 7, 8];

    private readonly ManualTime _time = new();
    private readonly Pipe _pipe = new(new(pauseWriterThreshold: 100, resumeWriterThreshold: 50));

    [Fact]
    public async Task A_busy_client_gets_one_write_for_each_response()
    {
        using var output = Open();
        await output.WriteAsync(s_answer);
        Take().ShouldBe(s_answer);

        for (var call = 0; call < 3; call++)
        {
            await output.WriteAsync(s_answer);
            Take().ShouldBeEmpty();
            await output.WriteAsync(s_data);
            Take().ShouldBe([.. s_answer, .. s_data]);
        }
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public async Task Only_an_answer_waits_and_never_beyond_the_limit(int seed)
    {
        var random = new Random(seed);
        using var output = Open();
        List<byte> waiting = [];
        for (var step = 0; step < 1000; step++)
        {
            var frame = random.Next(3) == 0 ? s_data : s_answer;
            var pause = PingBatching.MaxDelay * random.Next(5) / 4;
            waiting.AddRange(frame);
            await output.WriteAsync(frame);
            _time.Advance(pause);

            var sent = Take();
            if (sent.Length == 0 && frame == s_answer && waiting.Count == frame.Length && pause < PingBatching.MaxDelay) continue;
            sent.ShouldBe([.. waiting]);
            waiting.Clear();
        }
    }

    [Fact]
    public void A_client_that_pings_without_reading_is_held_up()
    {
        using var output = Open();

        var accepted = 0;
        while (accepted < 100 && output.WriteAsync(s_answer).AsTask().IsCompleted)
        {
            accepted++;
            _time.Advance(PingBatching.MaxDelay * 0.9);
        }

        accepted.ShouldBeInRange(5, 6);
    }

    [Fact]
    public async Task The_error_of_a_socket_goes_to_the_next_write()
    {
        using var output = Open();
        await output.WriteAsync(s_answer);
        await output.WriteAsync(s_answer);
        await _pipe.Reader.CompleteAsync(new IOException());

        _time.Advance(PingBatching.MaxDelay);

        await Should.ThrowAsync<IOException>(async () => await output.WriteAsync(s_data));
    }

    private PingBatching Open() => new(new Transport(_pipe.Reader, _pipe.Writer), _time);

    private byte[] Take()
    {
        if (!_pipe.Reader.TryRead(out var read)) return [];
        var bytes = read.Buffer.ToArray();
        _pipe.Reader.AdvanceTo(read.Buffer.End);
        return bytes;
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
