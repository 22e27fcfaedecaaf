using ActorQuorum.Requests;

namespace ActorQuorum.BackgroundTasks;

/// <summary>A step of admission control, which precedes the Raft core, and the forwarding of a request to the leader.</summary>
internal interface IAdmissionCheck
{
    /// <summary>Returns null to admit the request, or the reason to delay or reject it.</summary>
    Hold? Admit(Request request);
}
