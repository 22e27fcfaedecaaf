using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class HashRateLimiterTests
{
    private const int MiB = 1 << 20;

    private readonly ManualTime _time = new();
    private readonly HashRateLimiter _limiter;
    private int _sleeps;

    public HashRateLimiterTests() => _limiter = new(100 * MiB, _time, (pause, _) =>
    {
        _sleeps++;
        _time.Pause(pause);
    });

    [Theory]
    [InlineData(1, 1_000, 0, 9)]
    [InlineData(1_000, 1, 0, 9)]
    [InlineData(1, 1_000, 20, 39)]
    [InlineData(1_000, 1, 20, 39)]
    public void Hashes_together_keep_to_the_rate_and_to_half_of_the_time(int hashes, int pieces, int pieceMilliseconds, int seconds)
    {
        for (var hash = 0; hash < hashes; hash++) Hash(pieces, pieceMilliseconds, fileBytesEach: MiB);

        _time.GetElapsedTime(0).TotalSeconds.ShouldBe(seconds, tolerance: 0.1);
    }

    [Fact]
    public void Bytes_from_memory_do_not_count_toward_the_rate()
    {
        Hash(pieces: 1_000, pieceMilliseconds: 0, fileBytesEach: 0);

        _sleeps.ShouldBe(0);
    }

    [Fact]
    public void An_occasional_short_hash_never_sleeps_but_idle_time_is_not_saved_up()
    {
        for (var hash = 0; hash < 10; hash++)
        {
            Hash(pieces: 40, pieceMilliseconds: 20, fileBytesEach: MiB);
            _time.Pause(TimeSpan.FromMinutes(1));
        }

        _sleeps.ShouldBe(0);
        Hash(pieces: 60, pieceMilliseconds: 20, fileBytesEach: MiB);
        _sleeps.ShouldBe(10);
    }

    [Fact]
    public void A_hash_ends_when_its_caller_gives_up()
    {
        using var caller = new CancellationTokenSource();
        Should.Throw<OperationCanceledException>(() => new HashRateLimiter(MiB, _time).Run(
            onHashed =>
            {
                caller.Cancel();
                onHashed(MiB);
                return 0;
            },
            caller.Token));
    }

    private void Hash(int pieces, int pieceMilliseconds, int fileBytesEach) => _limiter.Run(
        onHashed =>
        {
            for (var piece = 0; piece < pieces; piece++)
            {
                _time.Pause(TimeSpan.FromMilliseconds(pieceMilliseconds));
                DiskReads.FileBytes += fileBytesEach;
                onHashed(MiB);
            }

            return 0;
        },
        default);
}
