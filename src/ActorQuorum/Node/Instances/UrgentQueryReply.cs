using ActorQuorum.Requests;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Delivers the result of a lease keep-alive (or a related query) from the actors to the lease's holder on a dedicated thread, so that a
/// starved thread pool cannot make the holder lose its lease. A failure is delivered as null.
/// </summary>
internal sealed class UrgentQueryReply(UrgentQuery query) : IReplyTo
{
    public void Respond(CommandResult result) => UrgentThreads.Run(() => query.Done(result));

    public void RespondFrom(KeyValueView view) => UrgentThreads.Run(() => query.Done(Read(view)));

    public void Fail(QuorumError error, string message) => UrgentThreads.Run(() => query.Done(null));

    private CommandResult? Read(KeyValueView view)
    {
        try
        {
            return view.Query(query.Query.ToCommand());
        }
        catch (Exception)
        {
            // No failure of the disk may end the process from a background thread.
            return null;
        }
    }
}
