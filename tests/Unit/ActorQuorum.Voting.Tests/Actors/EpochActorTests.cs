using ActorQuorum.Core.Voting;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;

namespace ActorQuorum.Voting.Tests.Actors;

[Trait("Row", "QC-14")]
public sealed class EpochActorTests
{
    private readonly ActorFixture _fixture = new();
    private readonly ManualDisk _disk = new();
    private readonly IActorRef _actor;

    public EpochActorTests() =>
        _actor = _fixture.Context.Storage = _fixture.Context.Start("storage", () => new EpochActor(_fixture.Context, Store, _disk));

    private MemoryEpochStore Store { get; } = new();

    [Fact]
    public void The_election_actor_is_notified_when_an_epoch_is_durable()
    {
        Save(1);
        _fixture.SentMessages.ShouldBeEmpty();
        FinishJob();
        Store.Current.Counter.ShouldBe(1);
        _fixture.SentMessages.ShouldBe([new EpochDurable(1)]);
    }

    [Fact]
    public void Only_the_latest_waiting_epoch_is_written()
    {
        Save(1);
        Save(2);
        Save(3);
        FinishJob();
        FinishJob();
        Store.Current.Counter.ShouldBe(3);
        _disk.HasJob.ShouldBeFalse();
        _fixture.SentMessages.ShouldBe([new EpochDurable(1), new EpochDurable(3)]);
    }

    [Fact]
    public void The_actor_stops_after_the_current_write()
    {
        var stops = 0;
        Save(1);
        _fixture.Tell(_actor, new StopEpochs(() => stops++));
        stops.ShouldBe(0);
        FinishJob();
        stops.ShouldBe(1);
        Save(2);
        _disk.HasJob.ShouldBeFalse();
    }

    private void Save(long sequence) => _fixture.Tell(_actor, new PersistEpoch(new(new(1, 1), sequence), sequence));

    private void FinishJob()
    {
        _disk.Finish();
        _fixture.Advance(TimeSpan.Zero);
    }

    /// <summary>A disk that completes its current job only when the test calls <see cref="Finish"/>.</summary>
    private sealed class ManualDisk : IDiskThread
    {
        private Action? _job;

        public bool HasJob => _job is not null;

        public void Run(Action write, Action flush, Action done)
        {
            _job.ShouldBeNull("a disk thread has one job at a time");
            _job = write + flush + done;
        }

        public void Finish()
        {
            var job = _job.ShouldNotBeNull();
            _job = null;
            job();
        }
    }
}
