from clusterlab import Raft, check_exercise


class Mine(Raft):
    def handle_higher_term(self, term):
        self.current_term = term
        self.voted_for = None
        self.leader_id = None
        self.become_follower()


check_exercise("15/step-down", Mine)
