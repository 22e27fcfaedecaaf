using ActorQuorum.Actors.Storage;
using ActorQuorum.Actors.Surveys;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Runtime;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>Collects the status of all members for the web page. This works on any node, even without a leader.</content>
internal sealed partial class NodeActor
{
    /// <summary>The maximum number of concurrent surveys. Each open web page has at most one survey in progress.</summary>
    private const int MaxSurveys = 16;

    private static readonly TimeSpan s_surveyTimeout = TimeSpan.FromMilliseconds(300);

    private readonly List<Survey> _surveys = [];
    private readonly ElectionHistory _elections = new(self);
    private long _lastSurvey;

    /// <summary>Returns the free space of the disk as last measured. Null if there is no disk.</summary>
    public Func<long?>? FreeBytes { get; init; }

    private void BeginSurvey(Action<ClusterSurvey> answer)
    {
        var survey = new Survey(
            ++_lastSurvey, context.Now + s_surveyTimeout, members => answer(new(members, Alarms?.Invoke() ?? AlarmSet.None)));
        foreach (var member in view.Status.Members)
        {
            var level = Levels.GetSupportedLevel(member.Id);
            if (member.Id == self)
            {
                survey.Add(new(member, IsConnected: true, Summarize()) { SupportedLevel = level }, expectsReply: false);
                continue;
            }

            // Do not query disconnected members. The transport reconnects to them on its own.
            var isConnected = peers.GetConnectionStatus(member.Id).IsConnected;
            var isAsked = isConnected && _surveys.Count < MaxSurveys && peers.Send(member.Id, new SummaryRequest(survey.Number));
            survey.Add(new(member, isConnected, Summary: null) { SupportedLevel = level }, isAsked);
        }

        if (!survey.TryComplete(context.Now)) _surveys.Add(survey);
    }

    private void OnSummaryReply(MemberId from, SummaryReply reply)
    {
        _surveys.Find(survey => survey.Number == reply.Number)?.AddAnswer(from, reply.Summary);
        EndSurveys();
    }

    private void EndSurveys()
    {
        if (_surveys.Count > 0) _surveys.RemoveAll(survey => survey.TryComplete(context.Now));
    }

    private NodeSummary Summarize()
    {
        // An idle node does not measure its free space, so request a measurement for the next summary.
        context.Storage.Tell(MeasureSpace.Instance);
        var core = view.Core;
        return new()
        {
            Version = ProductVersion.Text,
            Role = core.Role,
            Term = core.Term,
            Leader = core.Leader,
            CanVote = core.CanVote,
            Trouble = core.Trouble,
            CommitIndex = core.CommitIndex,
            AppliedIndex = core.AppliedIndex,
            Uptime = context.Now,
            FreeBytes = FreeBytes?.Invoke(),
            StateSizeBytes = tally.StateSizeBytes,
            StateQuotaBytes = tally.StateQuotaBytes,
            Requests = tally.Requests,
            WriteDurations = tally.ProposalSeconds.Counts,
            FlushDurations = tally.FsyncSeconds.Counts,
            Elections = _elections.RecordsAt(context.Now),
        };
    }
}
